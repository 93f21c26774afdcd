/**
 * Loads the end of the audit log when storage opens. The commit logs are the source of truth, so
 * records that a crash kept out of the segments are appended again.
 */

import { fromJson, parseObject } from '#runtime/json.js';
import type { ChainedRecord, ChainTail } from '../../evidence-store.js';
import type { StoreError } from '../../store-error.js';
import {
  damaged,
  type EvidenceOperation,
  isTorn,
  type SnapshotTrailer,
} from '../log/line-format.js';
import { chainDirectory, listSegments, Segment, segmentPath, tidyChain } from './chain-files.js';
import { type ChainSegments, type ChainSegmentsOptions, NO_TAIL } from './chain-segments.js';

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
    const { prev_hash: prevHash } = fromJson(text) as { prev_hash: string };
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
      const { hash, seq: found } = fromJson(record) as { hash: string; seq: number };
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
      return (fromJson(record) as { hash: string }).hash;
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
