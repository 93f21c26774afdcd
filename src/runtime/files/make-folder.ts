/** Creates a directory and its parents, accessible only to their owner. */
import { mkdirSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { giveToFolderOwner } from './folder-owner.js';

/**
 * Creates the directory, or leaves an existing one unchanged. Node's `recursive` option is not
 * used, because it loops forever where directories cannot be created, such as under /proc.
 */
export function makeFolder(path: string): void {
  try {
    makeOne(path);
  } catch (error) {
    const isMissing = error instanceof Error && 'code' in error && error.code === 'ENOENT';
    if (!isMissing || dirname(path) === path) throw error;
    makeFolder(dirname(path));
    makeOne(path);
  }
}

function makeOne(path: string): void {
  try {
    mkdirSync(path, { mode: 0o700 });
    giveToFolderOwner(path);
  } catch (error) {
    if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) throw error;
  }
}
