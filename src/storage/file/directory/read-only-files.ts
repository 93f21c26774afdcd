/** A file system wrapper that loads a directory without modifying any file in it. */
import type { FileSystem } from '#runtime/files/file-system.js';

const nothing = (): void => undefined;

/** `create` throws. Other writes only report success, so startup repairs are skipped. */
export function readOnlyFileSystem(fileSystem: FileSystem): FileSystem {
  return {
    ...fileSystem,
    list: (path) => {
      try {
        return fileSystem.list(path);
      } catch (error) {
        // The loader would have created this directory.
        if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
        throw error;
      }
    },
    openToWrite: fileSystem.openToRead,
    create: (path) => {
      throw new Error(`Cannot create ${path} in read-only mode.`);
    },
    // Otherwise the loader would copy a linked file before opening it.
    isShared: () => false,
    write: (_descriptor, bytes) => bytes.byteLength,
    makeDirectory: nothing,
    truncate: nothing,
    sync: nothing,
    syncLater: async () => undefined,
    syncDirectory: nothing,
    rename: nothing,
    link: nothing,
    unlink: nothing,
  };
}
