/**
 * Counts the looks at the disk that a permission or a sandbox has denied. Such a path seems to be
 * missing or empty, so a conclusion that rests on it is doubtful.
 */

let deniedReads = 0;

/** Undefined if `read` throws. */
export function look<Result>(read: () => Result): Result | undefined {
  try {
    return read();
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'EACCES' || code === 'EPERM') deniedReads += 1;
    return undefined;
  }
}

/** The returned function reports whether a look has been denied since this call. */
export function watchDeniedReads(): () => boolean {
  const before = deniedReads;
  return () => deniedReads > before;
}
