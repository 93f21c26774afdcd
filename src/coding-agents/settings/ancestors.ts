import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** Returns the directory and all directories above it, the nearest first. */
export function ancestorsOf(directory: string): string[] {
  const parent = dirname(directory);
  return parent === directory ? [directory] : [directory, ...ancestorsOf(parent)];
}

/**
 * Returns where agents read a project's settings: the repository's root, if any, and the directory.
 */
export function projectDirectories(directory: string): string[] {
  const root = ancestorsOf(directory).find((one) => existsSync(join(one, '.git')));
  return [...new Set([root ?? directory, directory])];
}
