/** Reads an audit log from files: one export, or a directory of segments. */
import { isUtf8 } from 'node:buffer';
import { createReadStream } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { RECORD_BYTES_MAX, SEGMENT_NAME_PATTERN } from '../audit-format/format.js';
import type { LineChunk } from './verify-lines.js';

export interface ChainFile {
  readonly path: string;
  /** For a segment, the sequence number in its file name. */
  readonly segmentSeq?: number;
}

export interface ChainFiles {
  /** In log order. */
  readonly files: readonly ChainFile[];
  readonly bytes: number;
  /** True for a live log's segments, which end at its head. An export ends with a checkpoint. */
  readonly endsAtHead: boolean;
}

/** A few thousand records per read. */
const READ_BYTES = 1_048_576;
const LINE_END = 0x0a;

/**
 * Rejects if there are no log files or they cannot be read. Ignores empty segments, which a server
 * leaves if it stops just after creating one.
 */
export async function findChainFiles(path: string): Promise<ChainFiles> {
  const found = await stat(path);
  if (!found.isDirectory()) return { files: [{ path }], bytes: found.size, endsAtHead: false };
  const names = (await readdir(path)).filter((name) => SEGMENT_NAME_PATTERN.test(name)).sort();
  if (names.length === 0) throw new Error('the directory contains no audit log segments');
  const segments = await Promise.all(
    names.map(async (name) => {
      const segmentPath = join(path, name);
      const { size } = await stat(segmentPath);
      return { path: segmentPath, segmentSeq: Number.parseInt(name, 10), size };
    }),
  );
  const files = segments.filter(({ size }) => size > 0);
  return { files, bytes: files.reduce((sum, { size }) => sum + size, 0), endsAtHead: true };
}

/**
 * Yields the lines of the files in order. A line that spans two files is invalid. With
 * `isBeingWritten`, an unterminated last line is a write in progress and is ignored.
 */
export async function* readLines(
  files: readonly ChainFile[],
  isBeingWritten = false,
): AsyncGenerator<LineChunk> {
  let bytesRead = 0;
  for (const [index, { path, segmentSeq }] of files.entries()) {
    let rest: Buffer = Buffer.alloc(0);
    let beginning = segmentSeq === undefined ? {} : { segmentSeq };
    for await (const chunk of createReadStream(path, { highWaterMark: READ_BYTES })) {
      const read = chunk as Buffer;
      bytesRead += read.length;
      const split = splitLines(rest.length === 0 ? read : Buffer.concat([rest, read]));
      rest = split.rest;
      // An overlong line is invalid and may never end, so reading stops here.
      const isTooLong = rest.length > RECORD_BYTES_MAX;
      const lines = isTooLong ? [...split.lines, undefined] : split.lines;
      yield { lines, bytesRead, isTorn: false, ...beginning };
      if (isTooLong) return;
      if (lines.length > 0) beginning = {};
    }
    if (rest.length === 0) continue;
    const isLast = index === files.length - 1;
    yield { lines: isLast ? [] : [undefined], bytesRead, isTorn: isLast && !isBeingWritten };
  }
}

function splitLines(bytes: Buffer): { lines: Array<string | undefined>; rest: Buffer } {
  const lines: Array<string | undefined> = [];
  let start = 0;
  for (;;) {
    const end = bytes.indexOf(LINE_END, start);
    if (end === -1) return { lines, rest: bytes.subarray(start) };
    lines.push(decodeLine(bytes.subarray(start, end)));
    start = end + 1;
  }
}

function decodeLine(bytes: Buffer): string | undefined {
  return bytes.length <= RECORD_BYTES_MAX && isUtf8(bytes) ? bytes.toString('utf8') : undefined;
}
