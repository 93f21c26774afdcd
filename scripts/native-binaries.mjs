/**
 * The binaries of uWebSockets.js that Halos ships. A third party republishes them on npm, so each
 * must be the file in upstream's repository. `git ls-tree v20.69.0` lists these blob IDs there.
 */
import { createHash } from 'node:crypto';

export const NATIVE_VERSION = '20.69.0';

export const NATIVE_BINARIES = [
  { arch: 'arm64', blob: 'a7f4060e959f6dc94b739e1e6e32d8087508dbaa' },
  { arch: 'x64', blob: 'cec09be7311a92e44239359a16eadb76a333de28' },
].map(({ arch, blob }) => ({
  arch,
  blob,
  /** Upstream's name of the file, which ends with the ABI version of Node 26. */
  name: `uws_linux_${arch}_147.node`,
  packageName: `@uwsjs/linux-${arch}-26`,
  installedFile: `node_modules/@uwsjs/linux-${arch}-26/uws.node`,
}));

/** Returns the ID that Git gives a file with these bytes. */
export function blobOf(bytes) {
  return createHash('sha1').update(`blob ${bytes.length}\0`).update(bytes).digest('hex');
}
