/**
 * The tail of the audit log on the storage thread. The commit log is the source of truth: a record
 * is written in its own commit's line, so one sync covers both. Segments are a projection, written
 * afterward without their own sync. They are synced before a commit log that they duplicate is
 * removed, and repaired from the remaining commit logs when storage opens.
 */

import { type FileSystem, writeAll } from '#runtime/files/file-system.js';
import { parseObject } from '#runtime/json.js';
import type { Log } from '#runtime/log/log.js';
import type { ChainedRecord, ChainTail, StoredHead } from '../../evidence-store.js';
import { SEGMENT_BYTES_MAX, SEGMENT_RECORDS_MAX, tailAfter } from '../../evidence-store.js';
import { StoreError } from '../../store-error.js';
import { unshareFile } from '../directory/unshare-file.js';
import { SyncFailure, syncOrFail } from '../log/commit-log.js';
import {
  damaged,
  type EvidenceOperation,
  isTorn,
  type SnapshotTrailer,
} from '../log/line-format.js';
import { chainDirectory, listSegments, Segment, segmentPath, tidyChain } from './chain-files.js';
import { recoverSegment } from './replaced-segment.js';

export const NO_TAIL: ChainTail = { seq: -1, hash: '', record: '', chainId: '' };
/** When this many records are waiting for a writable segment, new audit events are rejected. */
const UNWRITTEN_MAX = 10_000;

interface OpenSegment {
  readonly firstSeq: number;
  descriptor: number;
  bytes: number;
  records: number;
  isClosed?: boolean;
  /** Set after a failed write, which may have left bytes beyond `bytes`. */
  isTorn?: boolean;
}

export interface ChainSegmentsOptions {
  readonly fileSystem: FileSystem;
  readonly dataDir: string;
  readonly log: Log;
  /** For tests. Default: `SEGMENT_RECORDS_MAX`. */
  readonly segmentRecordsMax?: number;
  /**
   * Open even if a record was edited in its segment, and leave it for verification to report. A
   * server must start with a broken audit log, so that kills work.
   */
  readonly keepsEditedRecords?: boolean;
}

/** Appends to the newest segment. Used only by the storage thread. */
export class ChainSegments {
  tail: ChainTail = NO_TAIL;
  private open: OpenSegment | undefined;
  /** Records that are durable in the commit log, but not yet in a segment. */
  private unwritten: ChainedRecord[] = [];
  private isUnsynced = false;
  private hasRecoveryFailed = false;
  /** The number of syncs in flight. Closing a descriptor is deferred until they finish. */
  private syncs = 0;
  private readonly closing: number[] = [];
  private syncFailure: SyncFailure | undefined;
  private readonly recordsMax: number;

  constructor(private readonly options: ChainSegmentsOptions) {
    this.recordsMax = options.segmentRecordsMax ?? SEGMENT_RECORDS_MAX;
  }

  /**
   * Set permanently after a failed sync. A later sync could report success for pages that the
   * kernel dropped, and the commit log with the only copy would then be removed.
   */
  get failure(): SyncFailure | undefined {
    return this.syncFailure;
  }

  requireCapacity(): void {
    if (this.unwritten.length < UNWRITTEN_MAX) return;
    const message = 'The audit log segments are not writable.';
    throw new StoreError('store_unavailable', message);
  }

  /** The records must already be durable in the commit log. Never throws. */
  append(records: readonly ChainedRecord[]): void {
    if (records.length === 0) return;
    this.tail = tailAfter(this.tail, records);
    this.unwritten.push(...records);
    try {
      this.writeUnwritten();
    } catch (error) {
      if (error instanceof SyncFailure) this.syncFailure = error;
      const message = 'Failed to write an audit log segment; the record is safe in the commit log.';
      this.options.log.error({ error: String(error), waiting: this.unwritten.length }, message);
    }
  }

  /** Resolves when every record appended before the call is durable in a segment. */
  async sync(): Promise<void> {
    this.writeUnwritten();
    const { open } = this;
    if (open === undefined || !this.isUnsynced) return;
    this.isUnsynced = false;
    const path = segmentPath(this.options.dataDir, open.firstSeq);
    this.syncs += 1;
    try {
      await this.options.fileSystem.syncLater(open.descriptor);
    } catch (cause) {
      throw new SyncFailure(path, cause);
    } finally {
      this.syncs -= 1;
      if (this.syncs === 0) for (const one of this.closing.splice(0)) this.release(one);
    }
  }

  /**
   * Recovers a replaced segment, so that readers find every record without waiting for a write.
   * `requireOwnDirectory` throws if the whole data directory was replaced. Never throws.
   */
  recoverIfReplaced(requireOwnDirectory: () => void): void {
    const { open } = this;
    // A recovery copies the segment, so only writes repeat one that failed.
    if (open === undefined || this.hasRecoveryFailed) return;
    try {
      if (!this.isReplaced(open)) return;
      requireOwnDirectory();
      this.recover(open);
    } catch (error) {
      if (error instanceof SyncFailure) this.syncFailure = error;
      if (!this.hasRecoveryFailed) return;
      const message = 'Failed to recover a replaced audit log segment.';
      this.options.log.error({ error: String(error) }, message);
    }
  }

  /** Makes the next record start a new segment. */
  closeSegment(): void {
    if (this.open !== undefined) this.open.isClosed = true;
  }

  close(): void {
    if (this.open !== undefined) this.release(this.open.descriptor);
    this.open = undefined;
  }

  private release(descriptor: number): void {
    if (this.syncs > 0) this.closing.push(descriptor);
    else this.options.fileSystem.close(descriptor);
  }

  /** Resumes appending to an existing segment, after truncating it to `records` lines. */
  resume(segment: Segment, records: number): void {
    const { fileSystem, log } = this.options;
    unshareFile(fileSystem, segment.path, log);
    const descriptor = fileSystem.openToWrite(segment.path);
    const { offset } = segment.from(segment.firstSeq + records);
    if (fileSystem.sizeBytes(descriptor) > offset) fileSystem.truncate(descriptor, offset);
    this.open = { firstSeq: segment.firstSeq, descriptor, bytes: offset, records };
    this.isUnsynced = true;
  }

  private writeUnwritten(): void {
    if (this.syncFailure !== undefined) throw this.syncFailure;
    if (this.open !== undefined) this.followEdits(this.open);
    while (this.unwritten.length > 0) {
      const open = this.segmentWithRoom(this.unwritten[0]?.seq ?? 0);
      let lines = '';
      let count = 0;
      for (const { text } of this.unwritten) {
        const isFull =
          open.records + count >= this.recordsMax ||
          (open.records + count > 0 && open.bytes + lines.length >= SEGMENT_BYTES_MAX);
        if (isFull) break;
        lines += `${text}\n`;
        count += 1;
      }
      const bytes = Buffer.from(lines);
      open.isTorn = true;
      writeAll(this.options.fileSystem, open.descriptor, bytes, open.bytes);
      open.isTorn = false;
      open.bytes += bytes.length;
      open.records += count;
      this.isUnsynced = true;
      this.unwritten.splice(0, count);
    }
  }

  /** Keeps records out of an unlinked file, and off an offset that an edit in place has moved. */
  private followEdits(open: OpenSegment): void {
    const { fileSystem, dataDir } = this.options;
    if (this.isReplaced(open)) this.recover(open);
    if (open.isTorn || fileSystem.sizeBytes(open.descriptor) === open.bytes) return;
    const edited = Segment.readOpen(fileSystem, dataDir, open);
    const nextSeq = open.firstSeq + open.records;
    if (edited.nextSeq === nextSeq) open.bytes = edited.from(nextSeq).offset;
  }

  private isReplaced({ descriptor, firstSeq }: OpenSegment): boolean {
    const { fileSystem, dataDir } = this.options;
    return !fileSystem.isAt(descriptor, segmentPath(dataDir, firstSeq));
  }

  private recover(open: OpenSegment): void {
    const { fileSystem, dataDir } = this.options;
    this.hasRecoveryFailed = true;
    const own = Segment.readOpen(fileSystem, dataDir, open);
    const { descriptor, bytes } = recoverSegment(this.options, own, open.records);
    this.release(open.descriptor);
    open.descriptor = descriptor;
    open.bytes = bytes;
    syncOrFail(own.path, () => fileSystem.syncDirectory(chainDirectory(dataDir)));
    this.hasRecoveryFailed = false;
  }

  private segmentWithRoom(nextSeq: number): OpenSegment {
    const { open } = this;
    const { fileSystem, dataDir } = this.options;
    if (open !== undefined) {
      const hasRoom = open.records < this.recordsMax && open.bytes < SEGMENT_BYTES_MAX;
      const isOwn = !fileSystem.isShared(segmentPath(dataDir, open.firstSeq));
      if ((hasRoom && isOwn && !open.isClosed) || open.records === 0) return open;
      this.seal(open);
    }
    const path = segmentPath(dataDir, nextSeq);
    const descriptor = fileSystem.create(path);
    syncOrFail(path, () => fileSystem.syncDirectory(chainDirectory(dataDir)));
    this.open = { firstSeq: nextSeq, descriptor, bytes: 0, records: 0 };
    return this.open;
  }

  /** Syncs before closing, so that only the newest segment can be incomplete after a crash. */
  private seal({ descriptor, firstSeq }: OpenSegment): void {
    const { fileSystem, dataDir } = this.options;
    syncOrFail(segmentPath(dataDir, firstSeq), () => fileSystem.sync(descriptor));
    this.release(descriptor);
    this.open = undefined;
  }
}

export type LoadedChain = Pick<ChainSegments, 'tail' | 'append' | 'resume' | 'failure'>;

/** Reconciles the segments with the commit logs at startup. Throws `damaged` if they conflict. */
export class ChainLoad {
  private readonly segments: number[];
  private segment: Segment | undefined;
  private nextSeq: number | undefined;
  private lastHash = '';
  private chainId = '';
  private tail: ChainTail = NO_TAIL;
  private isAppending = false;

  constructor(
    private readonly options: ChainSegmentsOptions,
    private readonly chain: LoadedChain,
  ) {
    const { fileSystem, dataDir } = options;
    fileSystem.makeDirectory(chainDirectory(dataDir));
    this.segments = listSegments(fileSystem, dataDir);
    tidyChain(fileSystem, dataDir, this.segments);
  }

  /** Call for each audit record in the commit logs, in order. */
  accept([, seq, ref, hash, text]: EvidenceOperation): void {
    const { prev_hash: prevHash } = JSON.parse(text) as { prev_hash: string };
    if (this.nextSeq === undefined) this.begin(seq, prevHash);
    else if (seq !== this.nextSeq || prevHash !== this.lastHash) {
      throw this.mismatchError(seq, 'the commit logs do not continue with this record');
    }
    this.nextSeq = seq + 1;
    this.lastHash = hash;
    if (seq === 0) this.chainId = hash;
    this.tail = { seq, hash, record: text, chainId: this.chainId };
    if (!this.isAppending && !this.isInSegments({ seq, ref, hash, text })) {
      this.chain.tail = { ...this.tail, seq: seq - 1 };
      this.isAppending = true;
    }
    if (this.isAppending) this.chain.append([{ seq, ref, prevHash, hash, text }]);
  }

  /** Call after the last commit log. `expected` is the head recorded in the snapshot. */
  finish(expected: SnapshotTrailer['chain']): void {
    if (this.nextSeq === undefined) this.tail = this.tailOfSegments();
    if (expected !== undefined && this.tail.seq < expected.seq) {
      throw this.mismatchError(
        this.tail.seq + 1,
        `the audit log previously reached record ${expected.seq}`,
      );
    }
    const isHead = expected !== undefined && this.tail.seq === expected.seq;
    if (isHead && this.tail.hash !== expected.hash) {
      throw this.mismatchError(this.tail.seq, 'it differs from the record that was stored earlier');
    }
    this.chainId = this.chainId || this.firstHash() || expected?.id || '';
    if (this.tail.seq >= 0 && this.chainId === '') {
      throw this.mismatchError(0, 'no segment or snapshot contains the start of the audit log');
    }
    if (this.chain.failure !== undefined) throw this.chain.failure;
    this.chain.tail = { ...this.tail, chainId: this.chainId };
    if (!this.isAppending && this.tail.seq >= 0) this.resumeAt(this.tail.seq + 1);
  }

  private begin(seq: number, prevHash: string): void {
    const oldest = this.segments[0];
    if (seq === 0 || (oldest !== undefined && seq <= oldest)) return;
    const before = this.line(seq - 1);
    const found = before === undefined ? undefined : this.hashIn(before, seq - 1);
    if (found !== prevHash)
      throw this.mismatchError(seq - 1, 'it is not the record that the commit logs continue from');
    this.chainId = this.firstHash();
  }

  /** False if the segments end before this record, or a crash tore them there. */
  private isInSegments({ seq, ref, hash, text }: Omit<ChainedRecord, 'prevHash'>): boolean {
    const oldest = this.segments[0];
    // The operator archived its segment.
    if (oldest !== undefined && seq < oldest) return true;
    const line = this.line(seq);
    if (line === text) return true;
    // Another ref and hash mean another history, and zeros mean a torn write.
    if (this.options.keepsEditedRecords && line !== undefined && !line.includes('\0')) {
      if (line.includes(ref) || parseObject(line)?.['hash'] === hash) return true;
    }
    this.resumeAt(seq);
    return false;
  }

  /** Resumes appending at `seq`. Only a torn write may follow that position in the segment. */
  private resumeAt(seq: number): void {
    const segment = this.segmentOf(seq) ?? this.segmentOf(seq - 1);
    if (segment === undefined) return;
    if (segment.firstSeq !== this.segments.at(-1)) {
      throw this.mismatchError(
        seq,
        'a later segment exists, but this record is different or missing',
      );
    }
    const { bytes, offset } = segment.from(seq);
    if (bytes.length > 0) {
      if (segment.nextSeq > seq && !isTorn(bytes, offset)) {
        throw this.mismatchError(seq, 'it does not match the commit logs');
      }
      const { log } = this.options;
      log.warn(
        { file: segment.path, offset, bytes: bytes.length },
        'Truncated a partially written audit log segment.',
      );
    }
    this.chain.resume(segment, seq - segment.firstSeq);
  }

  private tailOfSegments(): ChainTail {
    const newest = this.segments.at(-1);
    if (newest === undefined) return NO_TAIL;
    const segment = this.segmentOf(newest);
    const seq = (segment?.nextSeq ?? newest) - 1;
    const record = this.line(seq);
    if (record === undefined) return NO_TAIL;
    try {
      const { hash, seq: found } = JSON.parse(record) as { hash: string; seq: number };
      if (found === seq) return { seq, hash, record, chainId: '' };
    } catch {
      // Reported below.
    }
    throw this.mismatchError(seq, 'it is not a record with that sequence number');
  }

  private firstHash(): string {
    if (this.segments[0] !== 0) return '';
    const first = this.line(0);
    return first === undefined ? '' : this.hashIn(first, 0);
  }

  private hashIn(record: string, seq: number): string {
    try {
      return (JSON.parse(record) as { hash: string }).hash;
    } catch {
      throw this.mismatchError(seq, 'it is not a valid record');
    }
  }

  private line(seq: number): string | undefined {
    return this.segmentOf(seq)?.line(seq);
  }

  private segmentOf(seq: number): Segment | undefined {
    const firstSeq = this.segments.findLast((first) => first <= seq);
    if (firstSeq === undefined) return undefined;
    if (this.segment?.firstSeq !== firstSeq) {
      const { fileSystem, dataDir } = this.options;
      this.segment = Segment.read(fileSystem, dataDir, firstSeq);
    }
    return this.segment;
  }

  private mismatchError(seq: number, what: string): StoreError {
    const firstSeq = this.segments.findLast((first) => first <= seq) ?? seq;
    const { dataDir } = this.options;
    const isThere = this.segment?.firstSeq === firstSeq && seq >= firstSeq;
    const offset = isThere ? (this.segment?.from(seq).offset ?? 0) : 0;
    return damaged(segmentPath(dataDir, firstSeq), seq - firstSeq + 1, offset, what);
  }
}

export function chainOf({ seq, hash, chainId }: ChainTail): SnapshotTrailer['chain'] {
  return seq < 0 ? undefined : { seq, hash, id: chainId };
}

export function headOf({ seq, hash }: ChainTail): StoredHead {
  return { seq, hash };
}
