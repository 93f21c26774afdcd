/**
 * Counts the file system reads that a permission or a sandbox has denied. Such a path seems to be
 * missing or empty, so the hook must not conclude that deleting it is harmless.
 */

let deniedReads = 0;

/** Runs a read, and returns undefined if it throws. A denial is counted. */
export function look<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EACCES' || code === 'EPERM') deniedReads += 1;
    return undefined;
  }
}

/** Returns a function that reports whether any read has been denied since this call. */
export function watchDeniedReads(): () => boolean {
  const before = deniedReads;
  return () => deniedReads > before;
}
