/** Cached code is used only if it is intact, made from the same source, and private. */
import { execFile } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { CodeCache } from '../../src/runtime/startup/code-cache.js';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const run = promisify(execFile);

function privateFolder(t: Test): string {
  const folder = t.testdir();
  chmodSync(folder, 0o700);
  return folder;
}

function cachedScript(t: Test) {
  const parent = privateFolder(t);
  const folder = join(parent, 'cache');
  const file = join(parent, 'script.js');
  writeFileSync(file, '6 * 7');
  const start = (cacheFolder = folder) => {
    const cache = CodeCache.open(cacheFolder)!;
    const script = cache.compile('test', pathToFileURL(file));
    const value = script.runInThisContext();
    cache.save('started');
    return { value, isCached: script.cachedDataRejected === false };
  };
  t.strictSame(start(), { value: 42, isCached: false }, 'the first start compiles');
  return { parent, folder, file, start, entry: join(folder, readdirSync(folder)[0]!) };
}

t.test('a later start uses the code, which only its owner can access', async (t) => {
  const { start, folder, entry } = cachedScript(t);
  t.strictSame(start(), { value: 42, isCached: true });
  t.equal(statSync(folder).mode & 0o777, 0o700);
  t.equal(statSync(entry).mode & 0o777, 0o600);
});

t.test('a changed source of the same length is compiled again', async (t) => {
  const { start, file } = cachedScript(t);
  writeFileSync(file, '6 * 8');
  t.strictSame(start(), { value: 48, isCached: false });
});

t.test('a damaged file is ignored and replaced', async (t) => {
  const { start, entry } = cachedScript(t);
  const intact = readFileSync(entry);
  const flipped = intact.map((byte, at) => (at === intact.length - 20 ? byte ^ 1 : byte));
  for (const damaged of [flipped, intact.subarray(0, -8), Buffer.alloc(0)]) {
    writeFileSync(entry, damaged);
    t.strictSame(start(), { value: 42, isCached: false });
    t.strictSame(start(), { value: 42, isCached: true });
  }
});

t.test('code from another installation or Node version is ignored', async (t) => {
  const { start, parent, folder } = cachedScript(t);
  const copy = join(parent, 'copy');
  cpSync(folder, copy, { recursive: true });
  chmodSync(copy, 0o700);
  t.strictSame(start(copy), { value: 42, isCached: false });
  t.intercept(process, 'version', { value: 'v20.0.0' });
  t.strictSame(start(), { value: 42, isCached: false });
});

t.test('code that was saved after loading is used, and completed by a later start', async (t) => {
  const { file, folder } = cachedScript(t);
  const first = CodeCache.open(folder)!;
  first.compile('short', pathToFileURL(file));
  first.save('loaded');
  const second = CodeCache.open(folder)!;
  t.equal(second.compile('short', pathToFileURL(file)).cachedDataRejected, false);
  second.save('started');
  t.equal(readdirSync(folder).filter((name) => /^short\..*\.started$/.test(name)).length, 1);
});

t.test('there is no cache where another user could write', async (t) => {
  const { parent, folder } = cachedScript(t);
  for (const path of [folder, parent]) {
    for (const mode of [0o770, 0o707, 0o1777]) {
      chmodSync(path, mode);
      t.equal(CodeCache.open(folder), undefined, `mode ${mode.toString(8)}`);
    }
    chmodSync(path, 0o700);
  }
  symlinkSync(folder, join(parent, 'link'));
  t.equal(CodeCache.open(join(parent, 'link')), undefined, 'a link');
  t.ok(CodeCache.open(folder));
  const otherUser = process.geteuid!() + 1;
  t.intercept(process, 'geteuid', { value: () => otherUser });
  t.equal(CodeCache.open(folder), undefined, 'another owner');
});

t.test(
  'a program runs with concurrent first starts, from its cache, and without one',
  async (t) => {
    const root = privateFolder(t);
    mkdirSync(join(root, 'dist'), { mode: 0o755 });
    const filter = (path: string) => !path.endsWith('.map');
    for (const path of ['package.json', 'dist/src/chunks', 'dist/src/cli/halo.js'])
      cpSync(join(ROOT, path), join(root, path), { recursive: true, filter });
    const program = join(root, 'dist/src/cli/halo.js');
    const help = async () => (await run(process.execPath, [program, '--help'])).stdout;
    const folder = join(root, 'dist/code-cache');
    const changeTimes = () =>
      readdirSync(folder).map((name) => statSync(join(folder, name)).mtimeMs);

    for (const output of await Promise.all([help(), help(), help()]))
      t.match(output, /^Usage: halo /);
    await help();
    const saved = changeTimes();
    t.not(saved.length, 0);
    t.match(await help(), /^Usage: halo /);
    t.strictSame(changeTimes(), saved, 'a cached start writes nothing');
    chmodSync(folder, 0o777);
    t.match(await help(), /^Usage: halo /);
  },
);
