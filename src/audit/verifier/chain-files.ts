/** Reads an audit log from files: one export, or a directory of segments or of archives. */
import { isUtf8 } from 'node:buffer';
import { createReadStream, existsSync } from 'node:fs';
import { lstat, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { ARCHIVE_NAME_PATTERN, RECORD_BYTES_MAX, SEGMENT_NAME_PATTERN } from '../format/format.js';
import type { LineChunk } from './verify-lines.js';

export interface ChainFile {
  readonly path: string;
  /** For a segment, the sequence number in its file name. */
  readonly segmentSeq?: number;
  readonly isCompressed?: boolean;
}

export interface ChainFiles {
  /** In log order. */
  readonly files: readonly ChainFile[];
  readonly bytes: number;
  /** True for a live log's segments, which end at its head. An export ends with a checkpoint. */
  readonly endsAtHead: boolean;
}

/** Retention has removed a record that the reader had yet to reach. */
export class RemovedMeanwhile extends Error {
  /** `seq` is the first record that was not read. */
  constructor(readonly seq: number) {
    super('records were archived while they were being read: try again');
  }
}

/** A few thousand records per read. */
const READ_BYTES = 1_048_576;
/** About 50 records, so that a server which rereads an archive is never held up for long. */
const UNPACKED_BYTES = 65_536;
const LINE_END = 0x0a;

/**
 * Rejects if there are no log files or they cannot be read. Ignores empty segments, which a server
 * leaves if it stops just after creating one.
 */
export async function findChainFiles(path: string): Promise<ChainFiles> {
  const found = await stat(path);
  if (!found.isDirectory()) return { files: [{ path }], bytes: found.size, endsAtHead: false };
  const segments = await listFiles(path, SEGMENT_NAME_PATTERN);
  const all = segments.length > 0 ? segments : await listFiles(path, ARCHIVE_NAME_PATTERN);
  if (all.length === 0) throw new Error('the directory contains no audit log segments');
  const files = all.filter(({ size, isCompressed }) => size > 0 || isCompressed);
  return { files, bytes: files.reduce((sum, { size }) => sum + size, 0), endsAtHead: true };
}

export type SegmentFile = Required<ChainFile> & { readonly size: number };

/**
 * The archives in a directory, in log order. One that was decompressed there counts too. The
 * default directory does not exist before the first archive.
 */
export async function findArchives(directory: string): Promise<SegmentFile[]> {
  if (!existsSync(directory)) return [];
  const plain = await listFiles(directory, SEGMENT_NAME_PATTERN);
  const compressed = await listFiles(directory, ARCHIVE_NAME_PATTERN);
  const bySeq = new Map([...plain, ...compressed].map((file) => [file.segmentSeq, file]));
  return [...bySeq.values()].sort((one, other) => one.segmentSeq - other.segmentSeq);
}

async function listFiles(directory: string, pattern: RegExp): Promise<SegmentFile[]> {
  const names = (await readdir(directory)).filter((name) => pattern.test(name)).sort();
  try {
    return await Promise.all(
      names.map(async (name) => {
        const path = join(directory, name);
        const { size } = await stat(path);
        const isCompressed = pattern === ARCHIVE_NAME_PATTERN;
        return { path, segmentSeq: Number.parseInt(name, 10), size, isCompressed };
      }),
    );
  } catch (error) {
    if ((await removedPath(error)) === undefined) throw error;
    return listFiles(directory, pattern);
  }
}

/** The listed file that the error is about, if it has gone since. A broken link has not. */
async function removedPath(error: unknown): Promise<string | undefined> {
  const { code, path } = error as NodeJS.ErrnoException;
  if (code !== 'ENOENT' || path === undefined) return undefined;
  return (await lstat(path).catch(() => undefined)) === undefined ? path : undefined;
}

/** As `readLines`, but throws `RemovedMeanwhile` for a segment that has gone since its listing. */
export async function* readSegments(
  files: readonly ChainFile[],
  isBeingWritten = false,
): AsyncGenerator<LineChunk> {
  try {
    yield* readLines(files, isBeingWritten);
  } catch (error) {
    const removed = await removedPath(error);
    const seq = files.find(({ path }) => path === removed)?.segmentSeq;
    throw seq === undefined ? error : new RemovedMeanwhile(seq);
  }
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
  for (const [index, file] of files.entries()) {
    const { segmentSeq, isCompressed = false } = file;
    const bytesBefore = bytesRead;
    let rest: Buffer = Buffer.alloc(0);
    let beginning = segmentSeq === undefined ? {} : { segmentSeq };
    for await (const { read, position } of readChunks(file)) {
      bytesRead = bytesBefore + position;
      if (read === undefined) {
        yield { lines: [undefined], bytesRead, isTorn: false };
        return;
      }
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
    const isLast = index === files.length - 1 && !isCompressed;
    yield { lines: isLast ? [] : [undefined], bytesRead, isTorn: isLast && !isBeingWritten };
  }
}

/** `position` counts the bytes on disk. `read` is undefined where an archive is damaged. */
async function* readChunks({
  path,
  isCompressed,
}: ChainFile): AsyncGenerator<{ read: Buffer | undefined; position: number }> {
  const file = createReadStream(path, { highWaterMark: READ_BYTES });
  // The loop below receives the error of either stream.
  const text = isCompressed
    ? pipeline(file, createGunzip({ chunkSize: UNPACKED_BYTES }), () => undefined)
    : file;
  try {
    for await (const read of text) yield { read: read as Buffer, position: file.bytesRead };
  } catch (error) {
    if (!(error as NodeJS.ErrnoException).code?.startsWith('Z_')) throw error;
    yield { read: undefined, position: file.bytesRead };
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
