/** A file system whose calls that need disk space run through a guard. */
import type { FileSystem } from '#runtime/files/file-system.js';

/** Runs a call that needs this many bytes and inodes, in addition to metadata. */
export type SpaceGuard = <Result>(bytes: number, inodes: number, call: () => Result) => Result;

export function guardedFileSystem(plain: FileSystem, guard: SpaceGuard): FileSystem {
  return {
    write: (descriptor, bytes, position) =>
      guard(bytes.length, 0, () => plain.write(descriptor, bytes, position)),
    create: (path) => guard(0, 1, () => plain.create(path)),
    makeDirectory: (path) => guard(0, 1, () => plain.makeDirectory(path)),
    link: (from, to) => guard(0, 1, () => plain.link(from, to)),
    rename: (from, to) => guard(0, 0, () => plain.rename(from, to)),
    list: (...given) => plain.list(...given),
    openToRead: (...given) => plain.openToRead(...given),
    openToWrite: (...given) => plain.openToWrite(...given),
    sizeBytes: (...given) => plain.sizeBytes(...given),
    freeBytes: (...given) => plain.freeBytes(...given),
    isAt: (...given) => plain.isAt(...given),
    isShared: (...given) => plain.isShared(...given),
    read: (...given) => plain.read(...given),
    readLater: (...given) => plain.readLater(...given),
    truncate: (...given) => plain.truncate(...given),
    sync: (...given) => plain.sync(...given),
    syncLater: (...given) => plain.syncLater(...given),
    syncDirectory: (...given) => plain.syncDirectory(...given),
    unlink: (...given) => plain.unlink(...given),
    close: (...given) => plain.close(...given),
  };
}
