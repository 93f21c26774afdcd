/** Node's cache of compiled code, which shortens each thread's start. */
import { lstatSync, mkdirSync } from 'node:fs';
// A named import would fail on an old Node, before the program can report that it is too old.
import nodeModule from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { programFile } from './program-file.js';

/** Caches the modules that this thread loads from now on, if the installation is private. */
export function useCompileCache(): void {
  const folder = fileURLToPath(programFile('../code-cache'));
  if (createPrivateFolder(folder, process.geteuid?.())) nodeModule.enableCompileCache(folder);
}

/**
 * Whether the folder now exists, and only `user` can write to it and to its parent. Anyone who can
 * change cached code can run their own in its place.
 */
export function createPrivateFolder(folder: string, user: number | undefined): boolean {
  const isPrivate = (path: string): boolean => {
    const stats = lstatSync(path);
    return stats.isDirectory() && stats.uid === user && (stats.mode & 0o022) === 0;
  };
  try {
    if (!isPrivate(dirname(folder))) return false;
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    return isPrivate(folder);
  } catch {
    // The cache is optional, and the installation may be read-only.
    return false;
  }
}
