/** The fact `unrecoverable`, for every tool, in a real repository. */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  existsSync,
  mkdirSync,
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

  private git(...args: string[]): void {
    execFileSync('git', args, { cwd: this.cwd, env: this.environment });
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
    '../photos/a',
  ]);
  mkdirSync(project.path('links'));
  symlinkSync(join(project.home, 'photos'), project.path('links/photos'));
  for (const [lost, kept] of pairs) {
    t.equal(await project.loses(lost), true, lost);
    t.equal(await project.loses(kept), false, kept);
  }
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

t.test('a command that edits many files leaves each as protected as it was', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const clean = ['src/a', 'src/b', 'src/c', 'src/d'];
  const project = new Project(t, clean, ['src/e']);
  t.equal(await project.loses('sed -i s/a/b/ src/*'), false);
  for (const name of [...clean, 'src/e']) project.write(name, 'edited');
  t.equal(await project.loses(`rm ${clean.join(' ')}`), false);
  t.equal(await project.loses('rm src/e'), true);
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
