/**
 * Retires a data directory after an import. Servers must not start on it again, or its audit log
 * would fork. The marker is a commit log after the newest one, with a layout that no release reads,
 * so older releases also reject the directory and name that file.
 */

import { replaceFile } from '#runtime/files/atomic-file.js';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { giveToFolderOwner } from '#runtime/files/folder-owner.js';
import { StoreError } from '../../store-error.js';
import { encodeLine, isIntact, lineJson } from '../log/line-format.js';
import { findDataFiles, logPath } from './layout.js';

/** Takes the place of the layout number, so that older releases print it in their error. */
const LAYOUT = 'none, since its data is in a database now: to go back, remove this file';
/** The marker is one line of about 150 bytes. */
const FILE_BYTES_MAX = 1_024;

/** Writes the marker and returns its path. Rejects with system call errors. */
export async function retire(dataDir: string): Promise<string> {
  const { snapshot = 1, logs } = findDataFiles(systemFileSystem, dataDir);
  const generation = (logs.at(-1) ?? snapshot) + 1;
  const path = logPath(dataDir, generation);
  const file = await replaceFile(path, 0o600);
  try {
    await file.write(encodeLine({ halos: 'commit-log', version: LAYOUT, generation }));
    await file.keep();
  } catch (error) {
    await file.drop();
    throw error;
  }
  giveToFolderOwner(path);
  return path;
}

export function isRetired(dataDir: string): boolean {
  const newest = findDataFiles(systemFileSystem, dataDir).logs.at(-1);
  return newest !== undefined && isMarker(systemFileSystem, logPath(dataDir, newest));
}

function isMarker(fileSystem: FileSystem, path: string): boolean {
  const descriptor = fileSystem.openToRead(path);
  try {
    if (fileSystem.sizeBytes(descriptor) > FILE_BYTES_MAX) return false;
    const bytes = Buffer.alloc(FILE_BYTES_MAX);
    const end = fileSystem.read(descriptor, bytes, 0, 0) - 1;
    if (!isIntact(bytes, 0, end)) return false;
    return (lineJson(bytes, 0, end) as { version?: unknown }).version === LAYOUT;
  } finally {
    fileSystem.close(descriptor);
  }
}

/** Throws `incompatible` for a directory that was retired; `newest` is the path of its last log. */
export function requireInUse(fileSystem: FileSystem, newest: string): void {
  if (!isMarker(fileSystem, newest)) return;
  throw new StoreError(
    'incompatible',
    'This data directory was imported into a database: start the server with ' +
      `--database-url-file. To go back to the data in this directory, remove ${newest}.`,
  );
}
