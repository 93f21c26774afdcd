/** Exports the file backend's data as rows to copy, in the order it was stored. */

import type { FileSystem } from '#runtime/files/file-system.js';
import { fromJson } from '#runtime/json.js';
import type { CopiedRow, CopyStep } from '../../copied-rows.js';
import { Segment } from '../chain/chain-files.js';
import { type JournalSource, scan } from '../client/journal-reader.js';
import {
  type CommitLine,
  lineJson,
  type Operation,
  type SnapshotLine,
} from '../log/line-format.js';
import type { ScannedLine } from '../log/line-scanner.js';
import { type Expiring, isLive } from '../tables/expiry.js';

/** Records per part: one or two milliseconds of work for the consumer. */
const PART_RECORDS = 500;

/** Consecutive audit records. */
export interface ChainPart {
  readonly texts: readonly string[];
  readonly firstSeq: number;
  readonly isBeginning: boolean;
}

/** `segments` has the first `seq` of each segment. */
export interface ChainFolder {
  readonly fileSystem: FileSystem;
  readonly dataDir: string;
  readonly segments: readonly number[];
}

/** Everything except the audit log. Rows that have expired by `nowMs` count as deleted. */
export function* storedSteps(
  fileSystem: FileSystem,
  { snapshot, logs }: JournalSource,
  nowMs: number,
): Generator<CopyStep> {
  let bytesRead = 0;
  const read = function* (
    path: string,
    endOffset: number,
    operationsOf: (line: ScannedLine) => Iterable<CopiedRow>,
  ): Generator<CopyStep> {
    let rows: CopiedRow[] = [];
    const onLine = (line: ScannedLine): void => {
      for (const row of operationsOf(line)) rows.push(row);
      bytesRead += line.end - line.start + 1;
    };
    for (const _ of scan(fileSystem, path, endOffset, onLine)) {
      yield { rows, bytesRead };
      rows = [];
    }
    yield { rows, bytesRead };
  };
  if (snapshot !== undefined) {
    yield* read(snapshot.path, Infinity, (line) => snapshotRows(valueIn(line), nowMs));
  }
  for (const { path, endOffset } of logs) {
    yield* read(path, endOffset, (line) => {
      return line.number === 1 ? [] : commitRows(valueIn(line) as CommitLine, nowMs);
    });
  }
}

/** The records in the segments, then those that are only in the commit logs. */
export function* chainParts(
  { fileSystem, dataDir, segments }: ChainFolder,
  { logs }: JournalSource,
  inLogsFrom: number,
): Generator<ChainPart> {
  for (const firstSeq of segments) {
    if (firstSeq >= inLogsFrom) break;
    const segment = Segment.read(fileSystem, dataDir, firstSeq);
    const end = Math.min(segment.nextSeq, inLogsFrom);
    for (let from = firstSeq; from < end; from += PART_RECORDS) {
      const count = Math.min(PART_RECORDS, end - from);
      const texts = Array.from({ length: count }, (_, at) => segment.line(from + at) ?? '');
      yield { texts, firstSeq: from, isBeginning: from === firstSeq };
    }
  }
  for (const { path, endOffset } of logs) {
    let texts: string[] = [];
    let firstSeq = 0;
    const onLine = (line: ScannedLine): void => {
      if (line.number === 1) return;
      for (const operation of (valueIn(line) as CommitLine).slice(2) as Operation[]) {
        if (operation[0] !== 'e' || operation[1] < inLogsFrom) continue;
        if (texts.length === 0) firstSeq = operation[1];
        texts.push(operation[4]);
      }
    };
    for (const _ of scan(fileSystem, path, endOffset, onLine)) {
      if (texts.length < PART_RECORDS) continue;
      yield { texts, firstSeq, isBeginning: false };
      texts = [];
    }
    if (texts.length > 0) yield { texts, firstSeq, isBeginning: false };
  }
}

/** Converts audit records to rows. They must have been verified. */
export function* chainSteps(parts: Iterable<ChainPart>): Generator<CopyStep> {
  let bytesRead = 0;
  for (const { texts, firstSeq } of parts) {
    const rows = texts.map((text, at): CopiedRow => {
      const { ref, prev_hash, hash } = fromJson(text) as Record<string, string>;
      const seq = firstSeq + at;
      bytesRead += text.length + 1;
      const values = [seq, ref ?? '', prev_hash ?? '', hash ?? '', text];
      return { table: 'chain', name: String(seq), values, isFirst: true };
    });
    yield { rows, bytesRead };
  }
}

function valueIn({ bytes, start, end }: ScannedLine): unknown {
  return lineJson(bytes, start, end);
}

/**
 * The header and trailer hold no operations. A row that was deleted and recreated while the
 * snapshot was written appears twice. Journal records and last-seen times appear once.
 */
function* snapshotRows(value: unknown, nowMs: number): Generator<CopiedRow> {
  if (!Array.isArray(value)) return;
  for (const operation of value as SnapshotLine) {
    const row = rowOf(operation, operation[0] === 'j' ? (operation[5] ?? '') : '', nowMs);
    if (row === undefined || row.isDeleted === true) continue;
    yield row.table === 'journal' || row.table === 'sightings' ? { ...row, isFirst: true } : row;
  }
}

function* commitRows([, batch, ...operations]: CommitLine, nowMs: number): Generator<CopiedRow> {
  for (const operation of operations) {
    const row = rowOf(operation, batch, nowMs);
    if (row !== undefined) yield row;
  }
}

function rowOf(operation: Operation, batch: string, nowMs: number): CopiedRow | undefined {
  switch (operation[0]) {
    case 'j': {
      const [, stream, id, key, body] = operation;
      const name = key === null ? `${stream}\0\0${id}` : `${stream}\0${key}`;
      return { table: 'journal', name, values: [stream, key, id, batch, body] };
    }
    case 'k': {
      const [, key, value, expiresAtMs] = operation;
      return expiring({ table: 'kv', name: key, values: [key, value, expiresAtMs] }, nowMs);
    }
    case 'kd':
      return { table: 'kv', name: operation[1], values: [operation[1]], isDeleted: true };
    case 'd': {
      const [, kind, id, version, body, expiresAtMs] = operation;
      const values = [kind, id, version, body, expiresAtMs];
      return expiring({ table: 'documents', name: `${kind}\0${id}`, values }, nowMs);
    }
    case 'dd': {
      const [, kind, id] = operation;
      return { table: 'documents', name: `${kind}\0${id}`, values: [kind, id], isDeleted: true };
    }
    case 'c': {
      const [, key, count, expiresAtMs] = operation;
      return expiring({ table: 'counters', name: key, values: [key, count, expiresAtMs] }, nowMs);
    }
    case 's':
      return { table: 'sightings', name: operation[1], values: [operation[1], operation[2]] };
    case 'e':
    case 'store':
      return undefined;
  }
}

/** The row's last value is its expiration. */
function expiring(row: CopiedRow, nowMs: number): CopiedRow {
  const expiresAtMs = row.values.at(-1) as Expiring['expiresAtMs'];
  return isLive({ expiresAtMs }, nowMs) ? row : { ...row, isDeleted: true };
}
