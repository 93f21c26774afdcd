import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { repositoryName } from '#apps/halod/hook/remote.js';
import { writeFiles } from '../../fixtures/hooks/starter.js';

const home = mkdtempSync(join(tmpdir(), 'halos-remote-'));
t.teardown(() => rmSync(home, { recursive: true }));

function nameWith(config: string): string | undefined {
  writeFiles(join(home, 'shop/.git'), { config });
  return repositoryName(join(home, 'shop/web/src'), home);
}

const origin = (url: string): string => `[remote "origin"]\n\turl = ${url}\n`;

t.test('every form of a remote URL has the same name, without credentials', async (t) => {
  for (const url of [
    'https://github.com/acme/shop',
    'https://ann:p@ssword@GitHub.com:8443/acme/shop.git/?token=secret',
    'ssh://git@github.com:22/acme/shop.git',
    'git@github.com:acme/shop.git # work',
    '"github.com:/acme/shop"',
  ]) {
    t.equal(nameWith(origin(url)), 'github.com/acme/shop', url);
  }
  t.equal(nameWith(origin('git@gitlab.com:acme/web/shop.git')), 'gitlab.com/acme/web/shop');
});

t.test('a local or malformed remote has no name', async (t) => {
  for (const url of ['../shop', 'file:///srv/shop', 'C:/shop', 'https://ann:12/34@host/shop', '']) {
    t.equal(nameWith(origin(url)), undefined, url);
  }
});

t.test('origin is preferred, in a large file with any line endings', async (t) => {
  const fork = '\ufeff[Remote "fork"] URL=git@host.example:ann/shop\r\n';
  const branches = '[branch "b"]\r\n\tremote = origin\r\n'.repeat(2_000);
  const submodule = '[submodule "origin"]\n\turl = git@host.example:other/library\n';
  t.equal(nameWith(submodule), undefined);
  t.equal(nameWith(fork + submodule), 'host.example/ann/shop');
  t.equal(nameWith(fork + branches + origin('host.example:acme/shop')), 'host.example/acme/shop');
});

t.test('a worktree has its repository’s name, and dotfiles name nothing', async (t) => {
  nameWith(origin('host.example:acme/shop'));
  writeFiles(join(home, 'shop/.git/worktrees/fix'), { commondir: '../..\n' });
  writeFiles(join(home, 'fix'), { '.git': 'gitdir: ../shop/.git/worktrees/fix\n' });
  t.equal(repositoryName(join(home, 'fix'), home), 'host.example/acme/shop');
  writeFiles(join(home, '.git'), { config: origin('host.example:ann/dotfiles') });
  t.equal(repositoryName(join(home, 'notes'), home), undefined);
});
