/**
 * Replaces a file by renaming a finished draft, so that readers and a crash see the old content or
 * the new one. Callers name the draft, and sync the directory if the new name must be durable.
 * These functions block; `atomic-file.ts` streams a large file to a path that a user has chosen.
 */
import { type FileSystem, writeAll } from './file-system.js';

export interface Draft {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** The draft's path, which must be in the same directory as `path`. */
  readonly draftPath: string;
}

/**
 * Calls `create`, which must create the draft, and renames the draft into place. The draft is
 * removed if anything fails.
 */
export function replaceByDraft({ fileSystem, path, draftPath }: Draft, create: () => void): void {
  try {
    create();
    fileSystem.rename(draftPath, path);
  } catch (error) {
    try {
      fileSystem.unlink(draftPath);
    } catch {
      // The draft may not exist, and the first error is the one to report.
    }
    throw error;
  }
}

export interface Durability {
  /** Whether the content is on disk before the write returns, so that a power loss keeps it. */
  readonly isSynced: boolean;
}

/** Writes a new file that is accessible only to its owner. */
export function writeContent(
  fileSystem: FileSystem,
  path: string,
  content: Uint8Array | string,
  { isSynced }: Durability,
): void {
  const descriptor = fileSystem.create(path);
  try {
    writeAll(
      fileSystem,
      descriptor,
      typeof content === 'string' ? Buffer.from(content) : content,
      0,
    );
    if (isSynced) fileSystem.sync(descriptor);
  } finally {
    fileSystem.close(descriptor);
  }
}

export function replaceContent(
  draft: Draft,
  content: Uint8Array | string,
  durability: Durability,
): void {
  replaceByDraft(draft, () => writeContent(draft.fileSystem, draft.draftPath, content, durability));
}

/** Replaces the file with what `fill` writes, and returns its descriptor for further writes. */
export function replaceAndKeepOpen(draft: Draft, fill: (descriptor: number) => void): number {
  const descriptor = draft.fileSystem.create(draft.draftPath);
  try {
    replaceByDraft(draft, () => fill(descriptor));
  } catch (error) {
    draft.fileSystem.close(descriptor);
    throw error;
  }
  return descriptor;
}
