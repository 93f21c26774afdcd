/**
 * Tells a reader of archives where the archived records are, and loads their indexes. A span is a
 * range of records that has left the live log, usually one archive.
 */
import { join } from 'node:path';
import { fromJson } from '#runtime/json.js';
import type { Store } from '#storage/store.js';
import { archivedBefore } from '../../audit-chain/reading/omissions.js';
import type { ArchiveFilter } from '../../audit-chain/reading/whole-log.js';
import { archiveName, indexKey, type StoredArchive, storedArchives } from '../state.js';
import { type ArchiveIndex, INDEX_VERSION } from './archive-index.js';
import type { ArchiveFile } from './cpu-tasks.js';

/** Records that have left the live log, and their file. `path` is empty if none is known. */
export interface Span extends ArchiveFile {
  readonly firstAtMs?: number;
  readonly lastAtMs: number;
  /** What the absence of the file means. */
  readonly ifAbsent: 'moved' | 'deleted' | 'missing';
}

export type SpanFilter = Pick<ArchiveFilter, 'fromMs' | 'untilMs' | 'ref'>;

/** The slack in a search by time: a ref has its replica's time, and an event the database's. */
const CLOCK_SKEW_MS = 15 * 60_000;
const REF_TIME = /^ev_([\da-f]{8})-([\da-f]{4})/;
const NO_FILE = { path: '', sha256: '', bytes: 0, ifAbsent: 'missing' } as const;

/** Returns the spans that can match, oldest first. Without a filter, they leave no record out. */
export async function findSpans(
  store: Store,
  directory: string | undefined,
  { fromMs = -Infinity, untilMs = Infinity, ref }: SpanFilter,
): Promise<Span[]> {
  const archived = archivedBefore((await store.evidence.page(-1, 1))[0]);
  if (archived === undefined) return [];
  const spans: Span[] = [];
  const add = (span: Span): void => {
    const { from, to, firstAtMs = 0, lastAtMs } = span;
    const isInTime = lastAtMs + CLOCK_SKEW_MS >= fromMs && firstAtMs - CLOCK_SKEW_MS < untilMs;
    if (from <= to && isInTime) spans.push(span);
  };
  let next = 0;
  for await (const archive of storedArchives(store)) {
    if (archive.from > archived.to) break;
    const span = spanOf(archive, directory);
    // An operator may have moved segments away before retention was turned on.
    add({ from: next, to: archive.from - 1, lastAtMs: span.firstAtMs ?? 0, ...NO_FILE });
    if (ref === undefined || (archive.refs[0] <= ref && ref <= archive.refs[1])) add(span);
    next = archive.to + 1;
  }
  add({ from: next, to: archived.to, lastAtMs: archived.lastAtMs, ...NO_FILE });
  return spans;
}

export function spanOf(archive: StoredArchive, directory: string | undefined): Span {
  const { from, to, sha256, bytes, lastAtMs, refs, isDeleted, isMoved } = archive;
  const [, high = '0', low = ''] = REF_TIME.exec(refs[0]) ?? [];
  const firstAtMs = Math.min(lastAtMs, Number.parseInt(high + low, 16));
  const path = directory === undefined ? '' : join(directory, archiveName(from));
  const unlessDeleted = isMoved ? 'moved' : 'missing';
  const ifAbsent = isDeleted ? 'deleted' : unlessDeleted;
  return { from, to, path, sha256, bytes, firstAtMs, lastAtMs, ifAbsent };
}

/** The usable indexes of the archives that start with these records. */
export async function readIndexes(
  store: Store,
  starts: readonly number[],
): Promise<ArchiveIndex[]> {
  const documents = await store.documents(starts.map(indexKey));
  return documents
    .flatMap((document) => (document ? (fromJson(document.body) as ArchiveIndex) : []))
    .filter(({ version }) => version === INDEX_VERSION);
}
