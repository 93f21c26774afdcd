/** Node's cache of compiled code, which shortens each thread's start on Node 22.8 and newer. */
import { lstatSync, mkdirSync } from 'node:fs';
import nodeModule from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { programFile } from './program-file.js';

/** Node 20's type definitions lack this function. */
const { enableCompileCache } = nodeModule as { enableCompileCache?: (folder: string) => unknown };

/** Caches the modules that this thread loads from now on, if the installation is private. */
export function useCompileCache(): void {
  if (enableCompileCache === undefined) return;
  const folder = fileURLToPath(programFile('../code-cache'));
  if (createPrivateFolder(folder, process.geteuid?.())) enableCompileCache(folder);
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
