/** The Git facts of a real repository. */
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { LocalRepositories } from '#apps/halod/hook/repositories.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { mustRunSync } from '../../fixtures/programs/child.js';

t.test('a repository is inspected without running what it configures', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const root = t.testdir({ '.gitattributes': 'a filter=spy\n', a: 'one\n', b: '' });
  const environment = { PATH: process.env['PATH'], HOME: root };
  const git = (...args: string[]) => mustRunSync('git', args, { cwd: root, env: environment });
  git('init', '-qb', 'fix');
  git('add', '.');
  git('-c', 'user.name=a', '-c', 'user.email=a@example.com', 'commit', '-qm', 'a');
  const spy = 'touch .git/ran';
  appendFileSync(
    join(root, '.git/config'),
    `[core]\nfsmonitor = ${spy}\n[filter "spy"]\nclean = ${spy}\nrequired = true\n`,
  );
  const inspect = () => new LocalRepositories(environment);
  writeFileSync(join(root, 'a'), 'two\n');
  t.equal(inspect().hasChanges(root, ['tracked'], []), true);
  t.equal(inspect().hasChanges(root, ['tracked'], ['b']), false);
  t.equal(inspect().hasChanges(root, ['untracked'], []), false);
  t.equal(inspect().branch(root), 'fix');
  t.equal(existsSync(join(root, '.git/ran')), false);
  t.equal(new LocalRepositories({ PATH: root }).hasChanges(root, ['untracked'], []), true);
  t.equal(inspect().pushTarget(root, 'fix'), 'fix');
  t.equal(new LocalRepositories({ PATH: root }).pushTarget(root, 'fix'), undefined);
});

t.test('deleting a branch loses only commits that exist nowhere else', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const root = t.testdir();
  const environment = { PATH: process.env['PATH'], HOME: root };
  const git = (...args: string[]) => mustRunSync('git', args, { cwd: root, env: environment });
  const author = ['-c', 'user.name=a', '-c', 'user.email=a@example.com'];
  const commit = (text: string) => git(...author, 'commit', '--allow-empty', '-qm', text);
  const loses = (...names: string[]) =>
    new LocalRepositories(environment).losesCommits(root, names);
  git('init', '-qb', 'main');
  commit('first');
  git('remote', 'add', 'origin', 'https://git.example/shop');
  git('branch', 'merged');
  git('switch', '-qc', 'fix/a');
  commit('second');
  t.strictSame([loses('merged'), loses('missing'), loses('fix')], [false, false, false]);
  t.equal(loses('merged', 'fix/a'), true);
  git('branch', 'copy');
  t.strictSame([loses('fix/a'), loses('fix/a', 'copy')], [false, true]);

  commit('third');
  git('update-ref', 'refs/remotes/origin/fix/a', 'HEAD');
  git('branch', '-qu', 'origin/fix/a');
  t.equal(loses('fix/a'), false, 'pushed');
  commit('fourth');
  t.equal(loses('fix/a'), true, 'ahead of its remote branch');
  git('update-ref', '-d', 'refs/remotes/origin/fix/a');
  t.equal(loses('fix/a'), false, 'deleted on the remote, as after a squash merge');
  git('config', 'branch.fix/a.merge', 'refs/heads/base');
  t.equal(loses('fix/a'), true, 'only the branch that it started from was deleted');
  t.equal(new LocalRepositories({ PATH: root }).losesCommits(root, ['merged']), true);
});
