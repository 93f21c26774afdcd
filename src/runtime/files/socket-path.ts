/** Lets a Unix socket live in a folder whose path is longer than a socket address can be. */
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { resolve } from 'node:path';

/** The size of `sun_path` (104 bytes on macOS, 108 on Linux), less the final NUL. */
const SOCKET_PATH_BYTES_MAX = process.platform === 'darwin' ? 103 : 107;
/**
 * Links are created in /tmp, because the path of the user's temporary folder takes half of the
 * limit on macOS.
 */
const LINK_FOLDER_PREFIX = '/tmp/halos-socket-';

/**
 * Calls `use` with an address for the Unix socket `name` in `folder`. A path that is too long would
 * be silently truncated, so it is replaced with one through a temporary link. `use` must bind or
 * connect before it returns.
 */
export function withSocketPath<Result>(
  folder: string,
  name: string,
  use: (path: string) => Result,
): Result {
  const direct = `${folder}/${name}`;
  if (Buffer.byteLength(direct) <= SOCKET_PATH_BYTES_MAX) return use(direct);
  const linkFolder = mkdtempSync(LINK_FOLDER_PREFIX);
  try {
    symlinkSync(resolve(folder), `${linkFolder}/link`);
    return use(`${linkFolder}/link/${name}`);
  } finally {
    rmSync(linkFolder, { recursive: true });
  }
}
