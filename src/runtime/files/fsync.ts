/** Flushes an open file's data, or an open directory's entries, to disk. */
import { fsync } from 'node:fs';
import { promisify } from 'node:util';

const sync = promisify(fsync);

/** Uses the descriptor, because the file handles of Yarn's Plug'n'Play have no `sync` method. */
export function fsyncHandle({ fd }: { readonly fd: number }): Promise<void> {
  return sync(fd);
}
