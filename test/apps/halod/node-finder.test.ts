/** The search for a supported Node. Windows is simulated. */
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { findNode, isManaged } from '#apps/halod/node/finder.js';
import { writeScript } from './fixtures/other-node.js';

const START = { node: '', program: import.meta.filename, statePath: undefined, environment: {} };

t.test('on Windows, it tries other versions and the installer’s, but not the PATH', async (t) => {
  const root = t.testdir();
  const supported = (path: string): string => writeScript(join(root, path), 'echo "$0"');
  supported('project/node.exe');
  supported('nvm/cache/node.exe');
  const node = writeScript(join(root, 'nvm/v22.1.0/node.exe'), 'echo');
  const environment = {
    PATH: join(root, 'project'),
    ProgramFiles: join(root, 'Program Files'),
    NVM_HOME: join(root, 'home'),
  };
  const start = { ...START, node, environment, isLaunched: false, platform: 'win32' } as const;
  const find = () => findNode(start, { fs, spawnSync });
  t.equal(find(), undefined);
  for (const path of [
    'Program Files/nodejs/node.exe',
    'home/v26.2.0/node.exe',
    'nvm/v26.1.0/node.exe',
  ]) {
    const installed = supported(path);
    t.equal(find(), installed);
  }
});

t.test('another account’s program is managed, unless the user’s launcher runs it', async (t) => {
  const isManagedWith = (uid: number, isLaunched: boolean): boolean => {
    const statSync = (() => ({ uid })) as unknown as typeof fs.statSync;
    const start = { ...START, isLaunched, platform: 'linux' } as const;
    return isManaged(start, { fs: { ...fs, statSync }, spawnSync });
  };
  const own = process.geteuid!();
  t.equal(isManagedWith(own, false), false);
  t.equal(isManagedWith(own + 1, false), true);
  t.equal(isManagedWith(own + 1, true), false);
});
