import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { projectsOf } from '#apps/halod/hook/project.js';
import { repositoryName } from '#apps/halod/hook/remote.js';
import { hook } from '#coding-agents/copilot/hook.js';
import { readRecording } from '#test/coding-agents/fixtures/recordings.js';

const GIT = { config: '[remote "origin"]\nurl = host.example:ann/files\n' };

for (const spelling of ['ann', 'link']) {
  t.test(`a repository of dotfiles is not the project, with HOME=${spelling}`, async (t) => {
    const ann = { '.git': GIT, notes: {}, shop: { '.git': { ...GIT }, src: {} } };
    const root = realpathSync(t.testdir({ ann, link: t.fixture('symlink', 'ann') }));
    const home = join(root, spelling);
    const path = (name: string): string => join(root, 'ann', name);
    const copilotProjects = (directory: string, repository: string): string[] => {
      const cwd = path(directory);
      const environment = { COPILOT_PROJECT_DIR: path(repository) };
      const event = { ...readRecording('copilot').events.shell, cwd };
      const { start } = hook.toolEventOf(event, { home, environment });
      return projectsOf({ cwd, start }, home);
    };
    t.strictSame(copilotProjects('notes', '.'), [path('notes')]);
    t.strictSame(copilotProjects('notes', '..'), [path('notes')]);
    t.strictSame(copilotProjects('shop/src', 'shop'), [path('shop')]);
    t.equal(repositoryName(path('notes'), home), undefined);
    t.equal(repositoryName(path('shop/src'), home), 'host.example/ann/files');
  });

  t.test(`a worktree of dotfiles does not add the home, with HOME=${spelling}`, async (t) => {
    const entry = (name: string) => ({ commondir: '../..', gitdir: `../../../../${name}/.git` });
    const worktree = (name: string) => ({ '.git': `gitdir: ../ann/.git/worktrees/${name}` });
    const root = realpathSync(
      t.testdir({
        ann: { '.git': { worktrees: { draft: entry('draft'), review: entry('review') } } },
        link: t.fixture('symlink', 'ann'),
        draft: worktree('draft'),
        review: worktree('review'),
      }),
    );
    const cwd = join(root, 'draft');
    const projects = projectsOf({ cwd, start: undefined }, join(root, spelling));
    t.strictSame(projects, [cwd, join(root, 'review')]);
  });
}

t.test('an account without a home directory still has a project', async (t) => {
  const shop = join(t.testdir({ shop: { '.git': GIT, src: {} } }), 'shop');
  const position = { cwd: join(shop, 'src'), start: undefined };
  t.strictSame(projectsOf(position, join(shop, '../missing')), [shop]);
});
