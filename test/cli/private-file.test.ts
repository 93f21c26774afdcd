/** A secret file is durable only if its content is synced before its name, and then its name. */
import { existsSync, fstatSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readOrCreatePrivateFile, replacePrivateFile } from '#cli/files/private-file.js';
import { fsyncHandle } from '#runtime/files/fsync.js';
import { systemRandom } from '#runtime/random.js';
import { rejectsWith } from '../fixtures/match.js';

/** What `write` syncs, each with whether `path` existed when the sync completed. */
async function syncsOf(
  path: string,
  write: (path: string, sync: typeof fsyncHandle) => Promise<unknown>,
): Promise<string[]> {
  const syncs: string[] = [];
  await write(path, async (handle) => {
    await fsyncHandle(handle);
    syncs.push(`${fstatSync(handle.fd).isDirectory() ? 'directory' : 'file'} ${existsSync(path)}`);
  });
  return syncs;
}

t.test('the content is synced before the file appears, and the directory afterward', async (t) => {
  const folder = t.testdir();
  const expected = ['file false', 'directory true'];
  const created = await syncsOf(join(folder, 'a'), (path, sync) =>
    readOrCreatePrivateFile(path, () => 'a', systemRandom, sync),
  );
  t.strictSame(created, expected);
  const replaced = await syncsOf(join(folder, 'b'), (path, sync) =>
    replacePrivateFile(path, 'b', systemRandom, sync),
  );
  t.strictSame(replaced, expected);
});

t.test('a sync reaches the system, which rejects a descriptor that is not open', async (t) => {
  await rejectsWith(t, fsyncHandle({ fd: 2 ** 31 - 1 }), { code: 'EBADF', syscall: 'fsync' });
});
