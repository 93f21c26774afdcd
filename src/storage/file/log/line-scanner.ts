/**
 * Reads a file line by line in bounded steps. Callers verify checksums, as with `requireIntact`.
 */
import type { FileSystem } from '#runtime/files/file-system.js';
import { damaged, isIntact } from './line-format.js';

/** Less than a millisecond of parsing, so that commits between steps are barely delayed. */
const STEP_BYTES = 64 * 1024;
const LINE_FEED = 0x0a;

/** One line inside the scanner's buffer, valid only during the callback. */
export interface ScannedLine {
  readonly bytes: Buffer;
  /** The index of the line's first byte in `bytes`. */
  start: number;
  /** The index of its newline. */
  end: number;
  /** The line number, from 1. */
  number: number;
  /** The file offset of its first byte. */
  offset: number;
}

/** Whole lines of a file. */
export interface Section {
  /** The number of its first line. */
  readonly line: number;
  readonly offset: number;
  /** Infinite if it runs to the end of the file. */
  readonly endOffset: number;
}

/** Holds one buffer, as large as the longest line; the caller closes the descriptor. */
export class LineScanner {
  private buffer = Buffer.allocUnsafe(STEP_BYTES);
  /** The number of buffered bytes that do not form a complete line yet. */
  private held = 0;
  /** The file offset of the next read. */
  private position: number;
  private number: number;

  /** `file` is the name to use in errors. Reading stops at `endOffset`. */
  constructor(
    private readonly fileSystem: FileSystem,
    private readonly descriptor: number,
    private readonly file: string,
    private readonly endOffset: number,
    start: Pick<Section, 'line' | 'offset'> = { line: 1, offset: 0 },
  ) {
    this.position = start.offset;
    this.number = start.line - 1;
  }

  /**
   * Reads one chunk and calls `onLine` for each complete line. Returns false at the end. If
   * `onLine` returns false, the scan stops before that line.
   */
  step(onLine: (line: ScannedLine) => boolean): boolean {
    if (this.held === this.buffer.length) this.grow();
    const want = Math.min(this.buffer.length - this.held, this.endOffset - this.position);
    if (want <= 0) return false;
    const into = this.buffer.subarray(0, this.held + want);
    const read = this.fileSystem.read(this.descriptor, into, this.held, this.position);
    if (read === 0) {
      throw damaged(this.file, this.number + 1, this.position, 'the file is truncated');
    }
    this.position += read;
    return this.lines(this.held + read, onLine);
  }

  /** The position of the first line that was not consumed. */
  get rest(): { readonly line: number; readonly offset: number } {
    return { line: this.number + 1, offset: this.position - this.held };
  }

  private lines(filled: number, onLine: (line: ScannedLine) => boolean): boolean {
    const base = this.position - filled;
    const line: ScannedLine = { bytes: this.buffer, start: 0, end: 0, number: 0, offset: 0 };
    let start = 0;
    let shouldContinue = true;
    while (shouldContinue) {
      const end = this.buffer.indexOf(LINE_FEED, start);
      if (end < 0 || end >= filled) break;
      line.start = start;
      line.end = end;
      line.number = this.number + 1;
      line.offset = base + start;
      shouldContinue = onLine(line);
      if (!shouldContinue) break;
      this.number += 1;
      start = end + 1;
    }
    this.buffer.copy(this.buffer, 0, start, filled);
    this.held = filled - start;
    return shouldContinue;
  }

  private grow(): void {
    const larger = Buffer.allocUnsafe(this.buffer.length * 2);
    this.buffer.copy(larger, 0, 0, this.held);
    this.buffer = larger;
  }
}

export function requireIntact(line: ScannedLine, file: string): void {
  if (!isIntact(line.bytes, line.start, line.end)) {
    throw damaged(file, line.number, line.offset, 'checksum mismatch');
  }
}
