/** The Git facts of a real repository. */
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { LocalRepositories } from '../../src/cli/halod/hook/repositories.js';
import { requirePrograms } from '../fixtures/installed.js';

t.test('a repository is inspected without running what it configures', async (t) => {
  if (!requirePrograms(t, 'git')) return;
  const root = t.testdir({ '.gitattributes': 'a filter=spy\n', a: 'one\n', b: '' });
  const environment = { PATH: process.env['PATH'], HOME: root };
  const git = (...args: string[]) => execFileSync('git', args, { cwd: root, env: environment });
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
});
