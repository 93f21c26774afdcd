/** The fact `unrecoverable`, for every tool, in a real repository. */
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { bodyOf } from '#apps/halod/hook/event.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { mustRunSync } from '../../fixtures/programs/child.js';

const TEXT = 'one\ntwo\nthree\nfour\nfive\n';

class Project {
  readonly home: string;
  private readonly cwd: string;
  private readonly environment: NodeJS.ProcessEnv;

  /** The files in `unsaved` are changed after the commit. The session begins afterward. */
  constructor(t: Test, committed: readonly string[], unsaved: readonly string[]) {
    this.home = t.testdir({
      project: { '.gitignore': '*.sqlite\n.env\nnode_modules\nobj\n/bin\n' },
    });
    this.cwd = join(this.home, 'project');
    this.environment = { PATH: process.env['PATH'], HOME: this.home };
    for (const name of committed) this.write(name, 'committed\n');
    this.git('init', '-q');
    this.commit();
    for (const name of unsaved) this.write(name, TEXT);
    for (const name of [...committed, ...unsaved]) utimesSync(this.path(name), 1e9, 1e9);
    // File times are coarse, and the session must begin after the last file was created.
    const transcript = join(this.home, 'transcript');
    writeFileSync(`${transcript}.before`, '');
    do {
      rmSync(transcript, { force: true });
      writeFileSync(transcript, '');
    } while (statSync(transcript).mtimeMs <= statSync(`${transcript}.before`).mtimeMs);
  }

  path(name: string): string {
    return join(this.cwd, name);
  }

  commit(): void {
    this.git('add', '.');
    this.git('-c', 'user.name=a', '-c', 'user.email=a@example.com', 'commit', '-qm', 'a');
  }

  /** As clients do it, which gives the file a new time of creation. */
  write(name: string, text: string): void {
    mkdirSync(dirname(this.path(name)), { recursive: true });
    writeFileSync(this.path(`${name}.new`), text);
    renameSync(this.path(`${name}.new`), this.path(name));
  }

  /** The facts of a call that report a loss. */
  async facts(tool: string, input: object): Promise<string[]> {
    const { home, environment, cwd } = this;
    const event = {
      session_id: 's',
      transcript_path: join(home, 'transcript'),
      cwd,
      tool_name: tool,
      tool_input: input,
    };
    const state = { path: join(home, '.halod') };
    const source = { client: 'claude-code', home, environment, gatewayServers: [], state } as const;
    const { actions } = await bodyOf(JSON.stringify(event), source);
    return (['discardsWork', 'unrecoverable'] as const).filter((fact) =>
      actions.some((one) => one[fact]),
    );
  }

  async loses(command: string): Promise<boolean> {
    return (await this.facts('Bash', { command })).includes('unrecoverable');
  }

  async edit(name: string): Promise<string[]> {
    const facts = await this.facts('Edit', { file_path: name, old_string: 'a', new_string: 'b' });
    this.write(name, `${readFileSync(this.path(name), 'utf8')}more\n`);
    return facts;
  }

  git(...args: string[]): void {
    mustRunSync('git', args, { cwd: this.cwd, env: this.environment });
  }
}

t.test('build folders are known by exact names, and by what Git says of them', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const committed = ['src/a', 'src/build/a', 'api/a', 'web/a'];
  const pairs = [
    ['rm src/cache.ts', 'rm src/a'],
    ['rm -r distribution', 'rm -r dist'],
    ['rm src/build/new.ts', 'rm dist/a'],
    ['rm -r tools/bin', 'rm -r bin'],
    ['rm -r api', 'rm -r web'],
    ['rm out', 'rm test.log'],
    ['rm -r lib', 'rm -r .output package-lock.json coverage.xml a.so'],
    ['rm src/[a-d]ache.ts', 'rm src/[!c]ache.ts'],
    ['rm app/[id]/*', 'rm src/[ab]'],
    ['rm -r links/*/', 'rm -r links/*'],
  ] as const;
  const project = new Project(t, committed, [
    'src/cache.ts',
    'distribution/a',
    'dist/a',
    'src/build/new.ts',
    'tools/bin/a',
    'bin/a',
    'api/dev.sqlite',
    'web/node_modules/a/a',
    'web/obj/a',
    'out',
    'test.log',
    'lib/a',
    '.output/a',
    'package-lock.json',
    'coverage.xml',
    'a.so',
    'app/[id]/a',
    '../photos/a',
  ]);
  mkdirSync(project.path('links'));
  symlinkSync(join(project.home, 'photos'), project.path('links/photos'));
  for (const [lost, kept] of pairs) {
    t.equal(await project.loses(lost), true, lost);
    t.equal(await project.loses(kept), false, kept);
  }
  const command = 'rm src/[a-d]ache.ts';
  t.strictSame(await project.facts('Bash', { command }), ['unrecoverable'], 'not the older fact');
});

t.test('an edit never asks, and leaves a file as protected as it was', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, ['clean', 'dirty'], ['dirty', 'draft', 'dev.sqlite']);
  for (const name of ['clean', 'dirty', 'draft', 'clean', 'draft']) {
    t.strictSame(await project.edit(name), [], name);
  }
  appendFileSync(project.path('dev.sqlite'), 'a row from a running server');
  for (const name of ['dirty', 'draft', 'dev.sqlite']) {
    t.strictSame(await project.facts('Bash', { command: `rm ${name}` }), ['unrecoverable'], name);
  }
  t.equal(await project.loses('rm clean'), false, 'Git has what it held before the session');
  project.commit();
  await project.edit('draft');
  t.equal(await project.loses('rm draft'), false, 'and also once it is committed');
});

t.test('file tools report a replacement only in the new fact, and only once', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, ['clean'], ['draft']);
  const write = (name: string, content = 'new') =>
    project.facts('Write', { file_path: name, content });
  const patch = (text: string) => project.facts('apply_patch', { command: text });
  t.strictSame(await write('clean'), []);
  t.strictSame(await write('missing'), []);
  t.strictSame(await write('draft', TEXT.replace('two', '2')), [], 'most lines stay');
  t.strictSame(await patch('*** Update File: draft\n'), []);
  t.strictSame(await patch('*** Add File: draft\n'), ['unrecoverable']);
  t.strictSame(await patch('*** Update File: clean\n*** Move to: draft\n'), ['unrecoverable']);
  await project.edit('draft');
  t.strictSame(await write('draft'), ['unrecoverable']);
  t.strictSame(await write('draft'), ['unrecoverable'], 'the user has declined');
  project.write('draft', 'new');
  utimesSync(project.path('draft'), 4e9, 4e9);
  t.strictSame(await write('draft', 'newer'), [], 'the user has agreed');
});

t.test('a declined replacement leaves a file protected when it changes later', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, ['clean'], ['tool', 'patch', 'shell', 'report']);
  let time = 4e9;
  const save = (name: string, text: string): void => {
    project.write(name, text);
    time += 1;
    utimesSync(project.path(name), time, time);
  };
  const calls = {
    tool: () => project.facts('Write', { file_path: 'tool', content: 'say("new")' }),
    patch: () => project.facts('apply_patch', { command: '*** Add File: patch\n+say("new")\n' }),
    shell: () => project.facts('Bash', { command: 'echo new > shell' }),
  };
  for (const [name, call] of Object.entries(calls)) {
    const asks = async () => (await call()).includes('unrecoverable');
    t.ok(await asks(), name);
    save(name, `${TEXT}the user's line\n`);
    t.ok(await project.loses(`rm ${name}`), 'the user has declined, and edited the file');
    t.ok(await asks());
    if (name !== 'shell') {
      save(name, 'nothing in common');
      t.ok(await asks(), 'or rewritten it');
    }
    save(name, "say('new');\n");
    t.notOk(await asks(), 'the user has agreed, and a formatter has run');
    save(name, 'later');
    t.notOk(await asks());
  }
  const runs = [];
  for (const run of [1, 2, 3, 4]) {
    runs.push(await project.loses('./test.sh > report'));
    save('report', `${TEXT}${run}`);
  }
  t.strictSame(runs, [true, true, false, false], 'similar output is asked about only twice');
});

t.test('a file stays protected after a rename, a formatter or a stash', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, ['clean', 'dirty', 'stashed'], ['draft', 'dirty', 'stashed']);
  await project.edit('draft');
  t.notOk(await project.loses('mv draft final'));
  renameSync(project.path('draft'), project.path('final'));
  t.ok(await project.loses('rm final'));
  t.notOk(await project.loses('npx prettier --write .'));
  for (const name of ['clean', 'dirty']) project.write(name, 'formatted');
  t.ok(await project.loses('rm dirty'));
  t.notOk(await project.loses('rm clean'));
  rmSync(join(project.home, '.halod'), { recursive: true });
  t.notOk(await project.loses('git stash && npm test; git stash pop'));
  project.write('stashed', TEXT);
  t.ok(await project.loses('rm stashed'));
});

t.test('ordinary rewrites and cleanups do not ask', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, ['old'], ['draft', 'dist/a', 'notes/a']);
  project.git('mv', 'old', 'new');
  t.strictSame(await project.facts('Write', { file_path: 'new', content: 'a' }), []);
  const added = `*** Add File: draft\n${TEXT.replace(/^(?=.)/gm, '+')}+six\n`;
  const patch = (command: string) => project.facts('apply_patch', { command });
  t.strictSame(await patch(added), []);
  t.strictSame(await patch(`*** Delete File: draft\n${added}`), ['discardsWork']);
  for (let index = 0; index < 2_000; index += 1) {
    for (const folder of ['dist', 'notes']) writeFileSync(project.path(`${folder}/${index}`), '');
  }
  t.notOk(await project.loses('rm -r dist/* notes/*.pyc'), 'beyond the limit of a search');
  t.ok(await project.loses('rm notes/*'));
});

t.test('a command that edits many files leaves each as protected as it was', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const clean = ['src/a', 'src/b', 'src/c', 'src/d'];
  const project = new Project(t, clean, ['src/e']);
  t.equal(await project.loses('sed -i s/a/b/ src/*'), false);
  for (const name of [...clean, 'src/e']) project.write(name, 'edited');
  t.equal(await project.loses(`rm ${clean.join(' ')}`), false);
  t.equal(await project.loses('rm src/e'), true);
});

t.test('an edit of more files than a search lists leaves them protected', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, ['clean'], ['notes/z/draft.md']);
  mkdirSync(project.path('notes/a'));
  for (let index = 0; index < 2_000; index += 1)
    writeFileSync(project.path(`notes/a/${index}`), '');
  t.notOk(await project.loses('sed -i s/a/b/ notes/*/*.md'));
  for (const name of ['notes/z/draft.md', 'notes/z/own.txt', 'own.md']) project.write(name, 'new');
  t.ok(await project.loses('rm notes/z/draft.md'));
  t.notOk(await project.loses('rm notes/z/own.txt own.md'), 'the edit cannot have changed these');
  const notes = join(project.home, '.halod/hook-edits');
  for (const name of readdirSync(notes, { recursive: true, encoding: 'utf8' })) {
    utimesSync(join(notes, name), 1e9, 1e9);
  }
  t.notOk(await project.loses('rm notes/z/draft.md'), 'nor a file that was created much later');
});

t.test('the notes of old sessions are removed', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const project = new Project(t, [], ['draft']);
  const old = join(project.home, '.halod/hook-edits/old');
  const recent = join(project.home, '.halod/hook-edits/recent');
  for (const folder of [old, recent]) mkdirSync(folder, { recursive: true });
  utimesSync(old, 1e9, 1e9);
  await project.edit('draft');
  t.strictSame([old, recent].map(existsSync), [false, true]);
});
