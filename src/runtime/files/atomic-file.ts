/**
 * Atomic file writes: write under a temporary name, then rename into place. An existing path keeps
 * its type: a symbolic link still points to its file, and a pipe or device receives the data
 * instead of being replaced.
 */
import { constants } from 'node:fs';
import {
  type FileHandle,
  lstat,
  open,
  readlink,
  realpath,
  rename,
  rm,
  unlink,
} from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { fsyncHandle } from './fsync.js';

/** The maximum number of symbolic links that are followed, as on Linux. */
const LINKS_MAX = 40;

/** A write in progress. End it with `keep` or `drop`. */
export interface AtomicFile {
  write(bytes: Uint8Array | string): Promise<void>;
  /** Syncs the file and renames it into place. */
  keep(): Promise<void>;
  /** Discards the new file, leaving the previous one unchanged. */
  drop(): Promise<void>;
}

interface Target {
  readonly path: string;
  /** True for a regular file, or a path that does not exist. */
  readonly isReplaceable: boolean;
}

/**
 * Starts writing the file that will replace `path`. Rejects with system call errors, and with
 * `EINVAL` for a block device. If `path` is a pipe, this waits for a reader, or rejects with
 * `ENXIO` if `flags` has `O_NONBLOCK`.
 */
export async function replaceFile(path: string, mode: number, flags = 0): Promise<AtomicFile> {
  const target = await resolveLinks(path);
  return target.isReplaceable
    ? writeAndRename(target.path, mode)
    : writeInPlace(target.path, flags);
}

/** Removes the file that `replaceFile` wrote. Pipes, devices and symbolic links remain. */
export async function removeReplaced(path: string): Promise<void> {
  const target = await resolveLinks(path);
  if (target.isReplaceable) await unlink(target.path);
}

async function resolveLinks(given: string): Promise<Target> {
  let path = given;
  for (let links = 0; links < LINKS_MAX; links += 1) {
    const stats = await lstat(path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'ENOENT') throw error;
      return undefined;
    });
    if (stats === undefined) return { path, isReplaceable: true };
    if (stats.isBlockDevice()) throw failure('EINVAL', `${path} is a block device`);
    if (!stats.isSymbolicLink()) return { path, isReplaceable: stats.isFile() };
    const folder = await realpath(dirname(path));
    // A link to an open descriptor, such as /dev/stdout. Its target may not be a path.
    if (folder.startsWith('/proc/')) return { path, isReplaceable: false };
    path = resolve(folder, await readlink(path));
  }
  throw failure('ELOOP', `${given} has too many levels of symbolic links`);
}

function failure(code: string, message: string): Error {
  return Object.assign(new Error(message), { code });
}

async function writeAndRename(path: string, mode: number): Promise<AtomicFile> {
  const draft = join(dirname(path), `.${basename(path)}.${process.pid}.part`);
  // A temporary file left by a crash may be hard-linked from a copy, so it is not reused.
  await rm(draft, { force: true });
  const file = await open(draft, 'wx', mode);
  return {
    write: (bytes) => file.writeFile(bytes),
    keep: async () => {
      await fsyncHandle(file);
      await file.close();
      await rename(draft, path);
      await syncFolder(dirname(path));
    },
    drop: async () => {
      await closed(file);
      await unlink(draft).catch(() => undefined);
    },
  };
}

/** Makes a rename in a folder durable, unless its file system cannot (`EINVAL`). */
export async function syncFolder(path: string): Promise<void> {
  await using folder = await open(path, 'r');
  try {
    await fsyncHandle(folder);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EINVAL') throw error;
  }
}

async function writeInPlace(path: string, flags: number): Promise<AtomicFile> {
  const file = await open(path, constants.O_WRONLY | constants.O_APPEND | flags);
  return {
    write: (bytes) => file.writeFile(bytes),
    keep: () => file.close(),
    drop: () => closed(file),
  };
}

async function closed(file: FileHandle): Promise<void> {
  await file.close().catch(() => undefined);
}
