/**
 * Reads journal records from a snapshot and the later logs, for an actor's replay and for the next
 * snapshot. Snapshots are in ID order and older than the logs, so the output is in ID order too.
 */

import type { FileSystem } from '#runtime/files/file-system.js';
import type { StoredRecord } from '../../store.js';
import {
  type CommitLine,
  checkHeader,
  damaged,
  type JournalOperation,
  lineJson,
  type SnapshotLine,
} from '../log/line-format.js';
import { LineScanner, requireIntact, type ScannedLine, type Section } from '../log/line-scanner.js';
import { beginsWith, JOURNAL_OPERATION, journalPrefix } from '../log/snapshot-load.js';
import type { JournalFiles } from '../protocol.js';

export type JournalSource = Pick<JournalFiles, 'snapshot' | 'logs' | 'sections'>;

const WHOLE_FILE: readonly Section[] = [{ line: 1, offset: 0, endOffset: Infinity }];

/** For each stream, the ID after which to read. */
export type WantedStreams = ReadonlyMap<string, number>;

/**
 * Calls `onRecord` for the wanted records, or for all if `wanted` is undefined. Replaced records
 * that are still in the logs are included. Yields about every millisecond, so that the caller can
 * do other work. Throws `damaged`.
 */
export function* readJournal(
  fileSystem: FileSystem,
  source: JournalSource,
  wanted: WantedStreams | undefined,
  onRecord: (record: StoredRecord) => void,
): Generator<void> {
  // Lines without one of these byte sequences are skipped without parsing.
  const prefixes =
    wanted === undefined ? [JOURNAL_OPERATION] : [...wanted.keys()].map(journalPrefix);
  const onOperation = (batch: string, operation: JournalOperation): void => {
    // By index: destructuring an array costs a tenth of a replay.
    const stream = operation[1];
    const id = operation[2];
    const afterId = wanted === undefined ? 0 : wanted.get(stream);
    if (afterId === undefined || id <= afterId) return;
    onRecord({ stream, id, batch, key: operation[3], body: operation[4] });
  };
  const { snapshot, logs, sections } = source;
  if (snapshot !== undefined) {
    const onLine = (line: ScannedLine): void => {
      if (!prefixes.some((prefix) => beginsWith(line, prefix))) return;
      for (const operation of lineJson(line.bytes, line.start, line.end) as SnapshotLine) {
        if (operation[0] === 'j') onOperation(operation[5] ?? '', operation);
      }
    };
    yield* scan(fileSystem, snapshot.path, Infinity, onLine, sections?.get(snapshot.path));
  }
  for (const { path, generation, endOffset } of logs) {
    const onLine = (line: ScannedLine): void => {
      const bytes = line.bytes.subarray(line.start, line.end);
      if (line.number > 1 && !prefixes.some((prefix) => bytes.includes(prefix))) return;
      const value = lineJson(line.bytes, line.start, line.end);
      if (line.number === 1) {
        checkHeader(value, 'commit-log', generation, path);
        return;
      }
      const [, batch, ...operations] = value as CommitLine;
      for (const operation of operations) {
        if (operation[0] === 'j') onOperation(batch, operation);
      }
    };
    yield* scan(fileSystem, path, endOffset, onLine, sections?.get(path));
  }
}

/** Reads all records except those replaced by a later one with the same key. */
export function* readLiveJournal(
  fileSystem: FileSystem,
  source: JournalSource,
  onRecord: (record: StoredRecord) => void,
): Generator<void> {
  /** The ID of each key's last record in the logs, by stream. A snapshot has each key once. */
  const newest = new Map<string, Map<string, number>>();
  const logs = { logs: source.logs, snapshot: undefined };
  yield* readJournal(fileSystem, logs, undefined, ({ stream, id, key }) => {
    if (key === null) return;
    const ids = newest.get(stream) ?? new Map<string, number>();
    newest.set(stream, ids.set(key, id));
  });
  yield* readJournal(fileSystem, source, undefined, (record) => {
    const newestId = record.key === null ? undefined : newest.get(record.stream)?.get(record.key);
    if (newestId === undefined || newestId === record.id) onRecord(record);
  });
}

/**
 * Verifies the checksum of every line in `sections`, since a damaged one might otherwise be skipped
 * unnoticed. Yields about every millisecond.
 */
export function* scan(
  fileSystem: FileSystem,
  path: string,
  endOffset: number,
  onLine: (line: ScannedLine) => void,
  sections = WHOLE_FILE,
): Generator<void> {
  const descriptor = fileSystem.openToRead(path);
  try {
    const fileEnd = Math.min(endOffset, fileSystem.sizeBytes(descriptor));
    const next = (line: ScannedLine): boolean => {
      requireIntact(line, path);
      onLine(line);
      return true;
    };
    for (const section of sections) {
      const end = section.endOffset === Infinity ? fileEnd : section.endOffset;
      const scanner = new LineScanner(fileSystem, descriptor, path, end, section);
      while (scanner.step(next)) yield;
      const { line, offset } = scanner.rest;
      if (offset < end) throw damaged(path, line, offset, 'the line is not terminated');
    }
  } finally {
    fileSystem.close(descriptor);
  }
}
