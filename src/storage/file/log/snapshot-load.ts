/** Loads the parts of a snapshot that the storage thread needs, and verifies all of its bytes. */
import type { FileSystem } from '#runtime/files/file-system.js';
import { snapshotPath } from '../directory/layout.js';
import type { JournalIndex } from './journal-index.js';
import {
  checkHeader,
  damaged,
  type JournalOperation,
  LINE_PREFIX_BYTES,
  lineJson,
  type SnapshotLine,
  type SnapshotTrailer,
  type TableOperation,
} from './line-format.js';
import { LineScanner, requireIntact, type ScannedLine } from './line-scanner.js';

const OPEN_BRACE = 0x7b;
/** The prefix of a journal record. Loading only indexes these lines, since actors replay them. */
export const JOURNAL_OPERATION = Buffer.from('["j",');

/** Calls `onOperation` for each table row. Throws `damaged` unless the snapshot is intact. */
export function loadSnapshot(
  fileSystem: FileSystem,
  dataDir: string,
  generation: number,
  onOperation: (operation: TableOperation) => void,
  index: JournalIndex,
): { readonly trailer: SnapshotTrailer; readonly bytes: number } {
  const path = snapshotPath(dataDir, generation);
  const descriptor = fileSystem.openToRead(path);
  try {
    const fileBytes = fileSystem.sizeBytes(descriptor);
    const scanner = new LineScanner(fileSystem, descriptor, path, fileBytes);
    const streams = new StreamNames();
    let trailer: SnapshotTrailer | undefined;
    const onLine = (line: ScannedLine): boolean => {
      requireIntact(line, path);
      const { bytes, start, end, number } = line;
      if (trailer !== undefined) {
        throw damaged(path, number, line.offset, 'a line follows the trailer');
      }
      if (beginsWith(line, JOURNAL_OPERATION)) {
        index.add(streams.of(line), line);
        return true;
      }
      const value = lineJson(bytes, start, end);
      if (number === 1) checkHeader(value, 'snapshot', generation, path);
      else if (isTrailerLine(line)) trailer = value as SnapshotTrailer;
      else for (const operation of value as SnapshotLine) onOperation(operation as TableOperation);
      return true;
    };
    while (scanner.step(onLine));
    const { line, offset } = scanner.rest;
    if (trailer === undefined || offset < fileBytes) {
      throw damaged(path, line, offset, 'the snapshot is truncated');
    }
    return { trailer, bytes: fileBytes };
  } finally {
    fileSystem.close(descriptor);
  }
}

/** Reads the stream of a journal line. Only the first line of each stream is parsed. */
class StreamNames {
  private readonly known: { readonly stream: string; readonly prefix: Buffer }[] = [];

  of(line: ScannedLine): string {
    for (const { stream, prefix } of this.known) if (beginsWith(line, prefix)) return stream;
    const [[, stream]] = lineJson(line.bytes, line.start, line.end) as [JournalOperation];
    this.known.push({ stream, prefix: journalPrefix(stream) });
    return stream;
  }
}

/** The bytes with which every journal record of the stream begins. */
export function journalPrefix(stream: string): Buffer {
  return Buffer.from(`["j",${JSON.stringify(stream)},`);
}

/** Tests the line's first operation. In a snapshot, each journal record has its own line. */
export function beginsWith({ bytes, start }: ScannedLine, prefix: Buffer): boolean {
  const from = start + LINE_PREFIX_BYTES + 1;
  // For so few bytes, a loop is ten times as fast as `Buffer.compare`.
  for (let at = 0; at < prefix.length; at += 1) {
    if (bytes[from + at] !== prefix[at]) return false;
  }
  return true;
}

/** Also true for the header, which callers recognize by its line number. */
export function isTrailerLine({ bytes, start }: ScannedLine): boolean {
  return bytes[start + LINE_PREFIX_BYTES] === OPEN_BRACE;
}
