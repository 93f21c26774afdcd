/**
 * The check of Node's version that each program makes before it loads anything else. It imports
 * nothing, and the build compiles it for Node 12, so that the check itself runs on an old Node.
 */

/** Returns the error for a version such as `18.19.1`, or undefined if Halos runs on it. */
export function oldNodeMessage(version: string): string | undefined {
  const [major = 0, minor = 0] = version.split('.').map(Number);
  // Halos needs `zlib.crc32`, which Node added in 20.15 and in 22.2, and never in 21.
  if (major > 22 || (major === 22 && minor >= 2) || (major === 20 && minor >= 15)) return undefined;
  return (
    `Halos needs Node.js ${major > 20 ? '22.2' : '20.15'} or newer, but this is Node.js ` +
    `${version}. Install a current version from https://nodejs.org, and try again.`
  );
}
