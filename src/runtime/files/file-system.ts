/**
 * The file backend's system calls, injected so that tests can fail or truncate each one, or kill
 * the process at it. All but `syncLater` and `readLater` block: the storage thread has no other
 * work, and it must respond in the order of its writes.
 */
import {
  closeSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  linkSync,
  lstatSync,
  openSync,
  read,
  readdirSync,
  readSync,
  renameSync,
  statfsSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { giveToFolderOwner } from './folder-owner.js';
import { makeFolder } from './make-folder.js';

/** Every method throws the system call's error. */
export interface FileSystem {
  /** Creates the directory and any missing parents, accessible only to the owner. */
  makeDirectory(path: string): void;
  list(path: string): string[];
  openToRead(path: string): number;
  /** Opens an existing file for positional reads and writes. */
  openToWrite(path: string): number;
  /** Creates an empty file, accessible only to the owner. An existing one is unlinked first. */
  create(path: string): number;
  sizeBytes(descriptor: number): number;
  /** The space that an ordinary user can still fill on the path's file system. */
  freeBytes(path: string): number;
  /** Whether the path still refers to this file: it was not removed, moved or mounted over. */
  isAt(descriptor: number, path: string): boolean;
  /** Whether the path is a symbolic link or has other hard links, so others may have it open. */
  isShared(path: string): boolean;
  /** Returns the number of bytes read; 0 at the end of the file. */
  read(descriptor: number, into: Uint8Array, offset: number, position: number): number;
  /** A non-blocking `read`, for threads that have other work. */
  readLater(
    descriptor: number,
    into: Uint8Array,
    offset: number,
    position: number,
  ): Promise<number>;
  /** Returns the number of bytes written, which may be fewer than requested. */
  write(descriptor: number, bytes: Uint8Array, position: number): number;
  truncate(descriptor: number, lengthBytes: number): void;
  /** Returns when the file's content and length are durable. */
  sync(descriptor: number): void;
  /** A non-blocking `sync`, for files that no commit waits for. */
  syncLater(descriptor: number): Promise<void>;
  /** Returns when the directory's entries are durable. */
  syncDirectory(path: string): void;
  rename(from: string, to: string): void;
  /** Creates a hard link atomically. Fails if the name exists. */
  link(from: string, to: string): void;
  unlink(path: string): void;
  close(descriptor: number): void;
}

/** Only the owner can access the files, because they hold hashes of credentials. */
const FILE_MODE = 0o600;

export const systemFileSystem: FileSystem = {
  makeDirectory: makeFolder,
  list: (path) => readdirSync(path),
  openToRead: (path) => openSync(path, 'r'),
  openToWrite: (path) => openSync(path, 'r+'),
  create: (path) => {
    if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) unlinkSync(path);
    const descriptor = openSync(path, 'wx+', FILE_MODE);
    giveToFolderOwner(path, descriptor);
    return descriptor;
  },
  sizeBytes: (descriptor) => fstatSync(descriptor).size,
  freeBytes: (path) => {
    const { bavail, bsize } = statfsSync(path);
    return bavail * bsize;
  },
  isAt: (descriptor, path) => {
    const named = statSync(path, { throwIfNoEntry: false });
    const { dev, ino } = fstatSync(descriptor);
    return named !== undefined && named.ino === ino && named.dev === dev;
  },
  isShared: (path) => {
    const named = lstatSync(path, { throwIfNoEntry: false });
    return named !== undefined && (named.nlink > 1 || named.isSymbolicLink());
  },
  read: (descriptor, into, offset, position) =>
    readSync(descriptor, into, offset, into.byteLength - offset, position),
  readLater: (descriptor, into, offset, position) =>
    new Promise((resolve, reject) => {
      const length = into.byteLength - offset;
      read(descriptor, into, offset, length, position, (error, bytes) =>
        error ? reject(error) : resolve(bytes),
      );
    }),
  write: (descriptor, bytes, position) =>
    writeSync(descriptor, bytes, 0, bytes.byteLength, position),
  truncate: (descriptor, lengthBytes) => ftruncateSync(descriptor, lengthBytes),
  sync: (descriptor) => fdatasyncSync(descriptor),
  syncLater: (descriptor) =>
    new Promise((resolve, reject) => {
      fdatasync(descriptor, (error) => (error ? reject(error) : resolve()));
    }),
  syncDirectory: (path) => {
    const descriptor = openSync(path, 'r');
    try {
      fsyncSync(descriptor);
    } finally {
      closeSync(descriptor);
    }
  },
  rename: (from, to) => renameSync(from, to),
  link: (from, to) => linkSync(from, to),
  unlink: (path) => unlinkSync(path),
  close: (descriptor) => closeSync(descriptor),
};

export function writeAll(
  fileSystem: FileSystem,
  descriptor: number,
  bytes: Uint8Array,
  position: number,
): void {
  let written = 0;
  while (written < bytes.byteLength) {
    const more = fileSystem.write(descriptor, bytes.subarray(written), position + written);
    if (more <= 0) throw new Error('A storage write wrote zero bytes.');
    written += more;
  }
}
