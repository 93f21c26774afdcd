/** Recognizes a repository of dotfiles, which holds the user's settings and is not a project. */
import { realpathSync } from 'node:fs';
import { isWithin } from '../hooks/places.js';

/**
 * Whether `directory` is the home directory or one above it. Agents report directories with their
 * links resolved, while `HOME` can contain a link, so both spellings count.
 */
export function containsHome(directory: string, home: string): boolean {
  if (isWithin(home, directory)) return true;
  try {
    return isWithin(realpathSync.native(home), directory);
  } catch {
    // An account can lack a home directory.
    return false;
  }
}
