import { statSync } from 'node:fs';
import { CodedError } from '../failure.js';

/**
 * Whether a path exists. Unlike `existsSync`, this throws `path_unreadable` if it cannot tell,
 * because taking an unreadable path for a missing one would lead to advice such as restoring over
 * intact data.
 */
export function isPresent(path: string): boolean {
  try {
    statSync(path);
    return true;
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return false;
    const advice =
      code === 'EACCES'
        ? `: permission denied for user ID ${process.geteuid?.()}. Run Halos as the owner of ` +
          'its folders, or correct their owner.'
        : '';
    throw new CodedError('path_unreadable', `cannot read ${path} (${code})${advice}`, { cause });
  }
}
