/**
 * Recovers the newest segment after its path got another file, as with `sed -i` and most editors.
 * The records that were appended since are then only in the unlinked file that the server has open.
 */

import { replaceAndKeepOpen } from '#runtime/files/draft.js';
import { type FileSystem, writeAll } from '#runtime/files/file-system.js';
import type { Log } from '#runtime/log/log.js';
import { temporaryPath } from '../directory/layout.js';
import { Segment } from './chain-files.js';

/**
 * Puts a file with all `records` of `own` at its path, and returns it open. The caller must sync
 * the directory. Edited lines are kept, since they are a repair or for verification to report. A
 * replacement with added or deleted lines is set aside, because a line's position is its `seq`.
 */
export function recoverSegment(
  { fileSystem, dataDir, log }: { fileSystem: FileSystem; dataDir: string; log: Log },
  own: Segment,
  records: number,
): { readonly descriptor: number; readonly bytes: number } {
  const { path, firstSeq } = own;
  const nextSeq = firstSeq + records;
  const found = readIfPresent(fileSystem, dataDir, firstSeq);
  const isKept = found !== undefined && isAligned(found, own, nextSeq);
  const content = isKept
    ? Buffer.concat([found.lines(firstSeq, found.nextSeq), own.lines(found.nextSeq, nextSeq)])
    : own.lines(firstSeq, nextSeq);
  const keptAs = found === undefined || isKept ? undefined : `${path}.replaced`;
  const draft = { fileSystem, path, draftPath: temporaryPath(path) };
  const descriptor = replaceAndKeepOpen(draft, (file) => {
    writeAll(fileSystem, file, content, 0);
    fileSystem.sync(file);
    if (keptAs !== undefined) linkAs(fileSystem, path, keptAs);
  });
  const message = isKept
    ? 'The newest audit log segment was replaced; the server continues with the new content.'
    : 'The newest audit log segment was removed, or lost or gained lines; it was put back.';
  log[isKept ? 'warn' : 'error']({ file: path, ...(keptAs && { keptAs }) }, message);
  return { descriptor, bytes: content.length };
}

/** Whether it has a line for each record, or is a copy from before the last ones. */
function isAligned(found: Segment, own: Segment, nextSeq: number): boolean {
  if (found.nextSeq >= nextSeq) return found.nextSeq === nextSeq;
  return found.line(found.nextSeq - 1) === own.line(found.nextSeq - 1);
}

/** A link instead of a rename, so that a crash never leaves the segment's path empty. */
function linkAs(fileSystem: FileSystem, path: string, name: string): void {
  try {
    fileSystem.unlink(name);
  } catch {
    // There usually is none, and otherwise the link fails too.
  }
  fileSystem.link(path, name);
}

function readIfPresent(
  fileSystem: FileSystem,
  dataDir: string,
  firstSeq: number,
): Segment | undefined {
  try {
    return Segment.read(fileSystem, dataDir, firstSeq);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
