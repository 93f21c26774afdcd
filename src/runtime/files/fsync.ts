/** Flushes an open file's data, or an open directory's entries, to disk. */
import { fsync } from 'node:fs';
import { promisify } from 'node:util';

const sync = promisify(fsync);

/** Syncs a handle by its descriptor, because the handles of Yarn's Plug'n'Play have no `sync`. */
export function fsyncHandle({ fd }: { readonly fd: number }): Promise<void> {
  return sync(fd);
}
