/** A secret file is durable only if its content is synced before its name, and then its name. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { readOrCreatePrivateFile, replacePrivateFile } from '#command-line/files/private-file.js';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { fsyncHandle } from '#runtime/files/fsync.js';
import { systemRandom } from '#runtime/random.js';
import { rejectsWith } from '../fixtures/match.js';

/** What `write` syncs, each with whether `path` existed when the sync completed. */
async function syncsOf(
  path: string,
  write: (path: string, fileSystem: FileSystem) => Promise<unknown>,
): Promise<string[]> {
  const syncs: string[] = [];
  await write(path, {
    ...systemFileSystem,
    sync: () => syncs.push(`file ${existsSync(path)}`),
    syncDirectory: () => syncs.push(`directory ${existsSync(path)}`),
  });
  return syncs;
}

t.test('the content is synced before the file appears, and the directory afterward', async (t) => {
  const folder = t.testdir();
  const expected = ['file false', 'directory true'];
  const created = await syncsOf(join(folder, 'a'), (path, fileSystem) =>
    readOrCreatePrivateFile(path, () => 'a', systemRandom, fileSystem),
  );
  t.strictSame(created, expected);
  const replaced = await syncsOf(join(folder, 'b'), (path, fileSystem) =>
    replacePrivateFile(path, 'b', systemRandom, fileSystem),
  );
  t.strictSame(replaced, expected);
});

t.test('a sync reaches the system, which rejects a descriptor that is not open', async (t) => {
  await rejectsWith(t, fsyncHandle({ fd: 2 ** 31 - 1 }), { code: 'EBADF', syscall: 'fsync' });
});
