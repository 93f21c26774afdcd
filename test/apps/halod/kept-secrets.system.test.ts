/** When a secret counts as kept by a copy, a build or Git. Commands are only evaluated. */
import { chmodSync, readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import t from 'tap';
import { gitHubToken } from '../../fixtures/generated-secrets.js';
import { SECRET, SecretProject, settingsWith } from './fixtures/secret-project.js';

const REWRITE = 'rewrite app.conf';

t.test('one restorable secret does not make the rest of its file safe', async (t) => {
  const project = new SecretProject(t);
  const example = settingsWith(gitHubToken('example'));
  const own = `${example}PIN=4711\n`;
  project.write('env.example', example);
  project.commit('env.example');
  project.write('.env', own);
  project.write('.env.bak', `# Saved\n${own}`);
  project.write('longer', `DEBUG=1\n${own}`);
  const isSafe = async (command: string, name = '.env') =>
    (await project.check('Bash', { command })).safePaths.has(join(project.path, name));
  for (const command of ['cp env.example .env', 'rm .env', 'head -1 .env > a; mv a .env']) {
    t.equal(await isSafe(command), false, command);
  }
  for (const command of ['cp longer .env', 'mv .env a', 'grep -v PORT .env > a; mv a .env']) {
    t.equal(await isSafe(command), true, command);
  }
  t.equal(await isSafe('rm .env.bak', '.env.bak'), true, 'the original has every value');
  t.equal(await isSafe('rm env.example', 'env.example'), true, 'the index has the whole file');
});

t.test('a copy that can fail is no backup', async (t) => {
  const project = new SecretProject(t);
  const overwriting = (backups: string) => backups.replace(/$/gm, '; cp sample.conf app.conf');
  const failing = `cp app.conf backups/
    mv app.conf backups/app.conf
    cp app.conf "$BACKUP"
    mv app.conf "$BACKUP"
    cat app.conf > backups/app.conf
    cat app.conf > "$BACKUP"`;
  await project.expect(t, REWRITE, overwriting(failing));
  const certain = `cp app.conf fixtures/
    mkdir -p backups/old; cp app.conf backups/
    cp -r fixtures backups; cp app.conf backups
    cp app.conf app.conf.$(date +%s)`;
  await project.expect(t, 'nothing', overwriting(certain));
  await project.expect(t, 'nothing', 'mv app.conf backups/\nmv app.conf "$BACKUP"');
  const move = ['*** Update File: app.conf', '*** Move to: new/a.conf', '@@', `-TOKEN=${SECRET}`];
  const command = ['*** Begin Patch', ...move, '*** End Patch'].join('\n');
  const drop = await project.dropOf('apply_patch', { command }, 'codex');
  t.equal(drop, 'deletion app.conf', 'a patch creates the folder');
});

t.test('an output keeps the secrets that it has from the project’s variables', async (t) => {
  const project = new SecretProject(t);
  for (const name of ['.env', '.env.bak', 'public/app.js', 'cdk.out/stack.json']) {
    project.write(name, settingsWith(gitHubToken('inlined')));
  }
  const build = 'npx esbuild src/a.js --bundle --outfile=public/app.js';
  await project.expect(t, 'nothing', `${build}\nrm -rf cdk.out`);
  await project.expect(t, 'rewrite public/app.js', `rm .env*; ${build}\necho a > public/app.js`);
  await project.expect(t, 'deletion .env', 'rm .env');
  await project.expect(t, REWRITE, 'render -o app.conf');
});

t.test('Git overwrites an ignored file that another commit has', async (t) => {
  const project = new SecretProject(t);
  project.writeSecret('.env');
  project.commit('-f', '.env');
  project.git('branch', 'old');
  project.git('rm', '-q', '--cached', '.env');
  project.commit('sample.conf');
  const overwrites = `git checkout old -- .env
    git checkout old .
    git restore --source=old .env
    git -C fixtures restore -s old ../.env
    git reset --hard old
    git checkout old
    git switch -c new old`;
  await project.expect(t, 'nothing', overwrites);
  project.write('.env', settingsWith(gitHubToken('later')));
  await project.expect(t, 'rewrite .env', overwrites);
  await project.expect(
    t,
    'nothing',
    `git checkout old -- fixtures
    git restore --staged --source=old .env
    git reset old
    git checkout -b new
    git stash -a && git checkout old
    cp .env saved && git checkout old`,
  );
});

t.test('removing a worktree deletes its ignored files', async (t) => {
  const project = new SecretProject(t);
  project.git('worktree', 'add', '-q', '../wt');
  const removals = 'git worktree remove ../wt\ngit -C .. -C project worktree remove -f ../wt';
  await project.expect(t, 'nothing', removals);
  project.writeSecret('../wt/.env');
  await project.expect(t, 'deletion ../wt/.env', removals);
});

t.test('a reset that is assumed to discard work is inspected too', async (t) => {
  const project = new SecretProject(t);
  project.writeSecret('sample.conf');
  await project.expect(
    t,
    'rewrite sample.conf',
    `git reset --hard --recurse-submodules
    git stash pop; git reset --hard
    git stash && git stash pop && git reset --hard`,
  );
});

t.test('the number of Git’s processes does not depend on the number of files', async (t) => {
  if (process.platform === 'win32') return;
  const project = new SecretProject(t);
  const names = Array.from({ length: 40 }, (_, at) => `data/${at}.txt`);
  project.writeSecret(...names);
  project.commit('data');
  for (const name of names) project.write(name, `# Edited\n${settingsWith(gitHubToken(name))}`);
  const folder = join(project.path, '../bin');
  const { PATH } = project.environment;
  project.write('../bin/git', `#!/bin/sh\necho "$*" >> "$0.log"\nPATH='${PATH}' exec git "$@"\n`);
  chmodSync(join(folder, 'git'), 0o755);
  project.environment['PATH'] = folder + delimiter + PATH;
  await project.expect(t, 'nothing', 'rm -r data');
  const runs = readFileSync(join(folder, 'git.log'), 'utf8').split('\n');
  t.equal(runs.filter((run) => run.includes(' grep ')).length, 1);
  t.ok(runs.length < names.length / 2, `${runs.length} processes`);
});

t.test('thousands of secrets are found in any order', async (t) => {
  const project = new SecretProject(t);
  const lines = Array.from({ length: 5_000 }, (_, at) => gitHubToken(`${at}`));
  project.write('app.conf', lines.join('\n'));
  const dropOf = (kept: string[]) =>
    project.dropOf('Write', { file_path: 'app.conf', content: kept.toReversed().join('\n') });
  t.equal(await dropOf(lines), 'nothing');
  t.equal(await dropOf(lines.toSpliced(2_500, 1)), REWRITE);
});
