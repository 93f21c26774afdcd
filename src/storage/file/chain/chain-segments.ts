/**
 * The tail of the audit log on the storage thread. The commit log is the source of truth: a record
 * is written in its own commit's line, so one sync covers both. Segments are a projection, written
 * afterward without their own sync. They are synced before a commit log that they duplicate is
 * removed, and repaired from the remaining commit logs when storage opens (`chain-load.ts`).
 */

import { type FileSystem, writeAll } from '#runtime/files/file-system.js';
import type { Log } from '#runtime/log/log.js';
import type { ChainedRecord, ChainTail, StoredHead } from '../../evidence-store.js';
import { SEGMENT_BYTES_MAX, SEGMENT_RECORDS_MAX, tailAfter } from '../../evidence-store.js';
import { StoreError } from '../../store-error.js';
import { unshareFile } from '../directory/unshare-file.js';
import { SyncFailure, syncOrFail } from '../log/commit-log.js';
import type { SnapshotTrailer } from '../log/line-format.js';
import { chainDirectory, Segment, segmentPath } from './chain-files.js';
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

export function chainOf({ seq, hash, chainId }: ChainTail): SnapshotTrailer['chain'] {
  return seq < 0 ? undefined : { seq, hash, id: chainId };
}

export function headOf({ seq, hash }: ChainTail): StoredHead {
  return { seq, hash };
}
