/** Compiled code is cached only where no other user can replace it. */
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import { createPrivateFolder } from '#runtime/compile-cache.js';
import { mustRun } from '../fixtures/programs/child.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const USER = process.geteuid!();

function privateFolder(t: Test): string {
  const folder = mkdtempSync(join(tmpdir(), 'halo-compile-cache-'));
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** A copy of `halo` with a `dist` of its own. */
function installation(t: Test) {
  const root = privateFolder(t);
  mkdirSync(join(root, 'dist'), { mode: 0o755 });
  const filter = (path: string) => !path.endsWith('.map');
  for (const path of ['package.json', 'dist/src/chunks', 'dist/src/cli/halo.js'])
    cpSync(join(ROOT, path), join(root, path), { recursive: true, filter });
  const cache = join(root, 'dist/code-cache');
  const args = [join(root, 'dist/src/cli/halo.js'), '--help'];
  return {
    cache,
    help: () => mustRun(process.execPath, args, { env: {} }),
    cachedFiles: () =>
      (existsSync(cache) ? readdirSync(cache) : []).flatMap((version) =>
        readdirSync(join(cache, version)).map((name) => join(cache, version, name)),
      ),
  };
}

t.test('a folder that another user could write to is not used for compiled code', async (t) => {
  const parent = privateFolder(t);
  const folder = join(parent, 'cache');
  t.equal(createPrivateFolder(folder, USER + 1), false, 'another owner');
  t.notOk(existsSync(folder));
  t.equal(createPrivateFolder(folder, USER), true);
  for (const path of [folder, parent]) {
    for (const mode of [0o770, 0o707, 0o1777]) {
      chmodSync(path, mode);
      t.equal(createPrivateFolder(folder, USER), false, `mode ${mode.toString(8)}`);
    }
    chmodSync(path, 0o700);
  }
  symlinkSync(folder, join(parent, 'link'));
  t.equal(createPrivateFolder(join(parent, 'link'), USER), false, 'a link');
  writeFileSync(join(parent, 'file'), '');
  t.equal(createPrivateFolder(join(parent, 'file'), USER), false, 'a file');
});

t.test('a program fills the cache, and survives a damaged one', async (t) => {
  const { help, cachedFiles } = installation(t);
  for (const output of await Promise.all([help(), help()])) t.match(output, /^Usage: halo /);
  t.not(cachedFiles().length, 0);
  for (const file of cachedFiles()) writeFileSync(file, 'damaged'.repeat(100));
  t.match(await help(), /^Usage: halo /);
});

t.test('a program caches nothing in a folder that others can write to', async (t) => {
  const { cache, help, cachedFiles } = installation(t);
  mkdirSync(cache);
  chmodSync(cache, 0o777);
  t.match(await help(), /^Usage: halo /);
  t.strictSame(cachedFiles(), []);
});
