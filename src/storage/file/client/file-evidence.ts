/**
 * An actor thread's access to the file backend's audit log. It reads segments directly, and nothing
 * is ever pending, because each commit appends its own audit records. The thread also decides and
 * commits, so it reads in steps and by index.
 */
import { REF_PATTERN } from '../../../audit-format/format.js';
import { isWanted, type Marks, marksWanted } from '../../../audit-format/lookup.js';
import type { Clock } from '../../../runtime/time/clock.js';
import {
  type ChainedRecord,
  type ChainStatement,
  type DrainResult,
  type EvidencePage,
  type EvidenceSearch,
  type EvidenceStore,
  type FoundEvidence,
  PAGE_BYTES_MAX,
  type StoredHead,
} from '../../evidence-store.js';
import { listSegments } from '../chain/chain-files.js';
import { SegmentFile } from '../chain/segment-file.js';
import { refSeconds, type Seconds, type SegmentIndex, secondsOf } from '../chain/segment-index.js';
import type { FileSystem } from '../directory/file-system.js';
import { SerialReader } from './serial-reader.js';
import type { StorageCalls } from './storage-calls.js';

/** What it reads with. */
export interface FileEvidenceOptions {
  readonly calls: StorageCalls;
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly dataDir: string;
}

/** Segments whose index is in memory, of 240 KB each: the newest, and what is being read. */
const SEGMENTS_KEPT = 4;
/** A search answers with what it has after so long. */
const SEARCH_MAX_MS = 500;

/** Of a full segment: whether it can have what is looked for. Some 200 bytes for 10,000 records. */
type Bounds = Pick<SegmentIndex, 'count' | 'times' | 'refTimes'>;

/** See `EvidenceStore`. */
export class FileEvidence implements EvidenceStore {
  readonly mode = 'direct';
  /** The numbers of the segments' first records, ascending, as they were when they were needed. */
  private firsts: readonly number[] = [];
  private kept: readonly SegmentFile[] = [];
  private readonly bounds = new Map<number, Bounds>();

  private readonly reader: SerialReader;

  constructor(private readonly options: FileEvidenceOptions) {
    this.reader = new SerialReader(options.fileSystem);
  }

  async drain(): Promise<DrainResult> {
    return { kind: 'drained', events: 0, head: await this.head() };
  }

  append(statement: ChainStatement): Promise<readonly ChainedRecord[]> {
    return this.options.calls.call('state', { statement });
  }

  pending(): Promise<number> {
    return Promise.resolve(0);
  }

  head(): Promise<StoredHead> {
    return this.options.calls.call('chainHead', {});
  }

  async page(afterSeq: number, limit: number): Promise<ChainedRecord[]> {
    return (await this.search({ filter: {}, from: afterSeq, isBack: false, limit })).records;
  }

  async pageBack(beforeSeq: number, limit: number): Promise<ChainedRecord[]> {
    return (await this.search({ filter: {}, from: beforeSeq, isBack: true, limit })).records;
  }

  async find(ref: string): Promise<FoundEvidence | undefined> {
    if (!REF_PATTERN.test(ref)) return undefined;
    const head = await this.head();
    const made = refSeconds(ref);
    return this.again(async () => {
      await this.firstOf(head.seq, true);
      for (const first of this.firsts.toReversed()) {
        if (!isPossible(this.bounds.get(first)?.refTimes, [made, made])) continue;
        const segment = this.segment(first);
        for (const line of (await this.marked(segment, head.seq)).linesOf(ref)) {
          const [record] = await segment.read([line]);
          if (record?.ref === ref && record.seq <= head.seq) return { pending: false, record };
        }
        this.options.calls.requireOpen();
      }
      return undefined;
    });
  }

  async search(wanted: EvidenceSearch): Promise<EvidencePage & { records: ChainedRecord[] }> {
    const { calls, clock } = this.options;
    const head = await this.head();
    return this.again(async () => {
      const untilMs = clock.monotonicMs() + SEARCH_MAX_MS;
      const walk = new Walk(wanted, head.seq);
      while (!walk.isFull && (walk.isEverything || clock.monotonicMs() < untilMs)) {
        const { next } = walk;
        const first = next === undefined ? undefined : await this.firstOf(next, wanted.isBack);
        if (next === undefined || first === undefined) return { records: walk.records };
        // A page has no gap in it: only what was archived from the beginning on is passed over.
        const isGap = first > next && first !== this.firsts[0];
        if (isGap && walk.isEverything) return { records: walk.records };
        await this.walkIn(first, walk);
        calls.requireOpen();
      }
      return { records: walk.records, ...(walk.next === undefined ? {} : { next: walk.at }) };
    });
  }

  /** The newest full segment that has not been looked at; its index is made where there is none. */
  async indexMore(): Promise<boolean> {
    const head = await this.head();
    return this.again(async () => {
      await this.firstOf(head.seq, true);
      const first = this.firsts.slice(0, -1).findLast((one) => !this.bounds.has(one));
      if (first === undefined) return false;
      await this.marked(this.segment(first), head.seq);
      return true;
    });
  }

  private async walkIn(first: number, walk: Walk): Promise<void> {
    const { wanted, headSeq, marks, times } = walk;
    const { isBack } = wanted;
    const bounds = this.bounds.get(first);
    let count = bounds?.count ?? 0;
    if (isPossible(bounds?.times, times)) {
      const segment = this.segment(first);
      const index = await (walk.isEverything
        ? segment.upTo(this.lastOf(first) ?? headSeq)
        : this.marked(segment, headSeq));
      ({ count } = index);
      const range = { from: (walk.next ?? 0) - first, isBack, limit: walk.missing };
      const lines = index.linesWith(marks, times, range);
      const chained = lines.filter((line) => first + line <= headSeq);
      if (chained.length > 0) return walk.take(await segment.read(chained));
    }
    walk.at = isBack ? first : first + count - 1;
  }

  /** The index with what the records of a full segment say, or those up to the head. */
  private async marked(segment: SegmentFile, headSeq: number): Promise<SegmentIndex> {
    const last = this.lastOf(segment.firstSeq);
    const index = await segment.markedUpTo(last ?? headSeq);
    if (last === undefined) return index;
    // Without it the next reading makes the index again; a disk that is full, or none of ours.
    if (!segment.isIndexKept) await segment.keepIndex().catch(() => undefined);
    const { count, times, refTimes } = index;
    this.bounds.set(segment.firstSeq, { count, times, refTimes });
    return index;
  }

  /** The last number that a full segment can have; undefined for the newest, which grows. */
  private lastOf(first: number): number | undefined {
    const next = this.firsts[this.firsts.indexOf(first) + 1];
    return next === undefined ? undefined : next - 1;
  }

  /**
   * Which segment a number is in, by its first one; where that was moved away, the next one there
   * is in that direction.
   */
  private async firstOf(seq: number, isBack: boolean): Promise<number | undefined> {
    for (const isNew of [false, true]) {
      if (isNew) this.firsts = listSegments(this.options.fileSystem, this.options.dataDir);
      const first = this.firsts.findLast((one) => one <= seq);
      if (first === undefined) continue;
      const { count } = this.bounds.get(first) ?? (await this.segment(first).upTo(seq));
      if (first + count > seq) return first;
    }
    return isBack
      ? this.firsts.findLast((one) => one <= seq)
      : this.firsts.find((one) => one > seq);
  }

  private segment(firstSeq: number): SegmentFile {
    const { fileSystem, dataDir } = this.options;
    const known = this.kept.find((segment) => segment.firstSeq === firstSeq);
    const segment = known ?? new SegmentFile(fileSystem, this.reader, dataDir, firstSeq);
    this.kept = [segment, ...this.kept.filter((one) => one !== segment)].slice(0, SEGMENTS_KEPT);
    return segment;
  }

  /** Once more where a segment was moved away since the list was read. */
  private async again<Result>(work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
      this.firsts = [];
      this.kept = [];
      return work();
    }
  }
}

/** How far a search has come. */
class Walk {
  readonly records: ChainedRecord[] = [];
  readonly marks: Marks;
  readonly times: Seconds;
  readonly isEverything: boolean;
  /** The last number that was looked at. */
  at: number;
  private bytes = 0;

  constructor(
    readonly wanted: EvidenceSearch,
    readonly headSeq: number,
  ) {
    const { filter, from, isBack } = wanted;
    const { fromMs = 0, untilMs = Infinity } = filter;
    this.marks = marksWanted(filter);
    this.times = [secondsOf(fromMs), secondsOf(untilMs)];
    this.isEverything = Object.keys(filter).length === 0;
    this.at = isBack ? Math.min(from, headSeq + 1) : from;
  }

  /** Undefined at the end. */
  get next(): number | undefined {
    const next = this.wanted.isBack ? this.at - 1 : this.at + 1;
    return next < 0 || next > this.headSeq ? undefined : next;
  }

  get missing(): number {
    return this.wanted.limit - this.records.length;
  }

  get isFull(): boolean {
    return this.missing <= 0 || this.bytes >= PAGE_BYTES_MAX;
  }

  take(records: readonly ChainedRecord[]): void {
    for (const record of records) {
      this.at = record.seq;
      this.bytes += record.text.length;
      const isFound = this.isEverything || isWanted(record.text, this.wanted.filter);
      if (isFound) this.records.push(record);
    }
  }
}

/** Whether two spans of time overlap; of one that is not known yet they may. */
function isPossible(one: Seconds | undefined, [from, to]: Seconds): boolean {
  return one === undefined || (one[0] <= to && from <= one[1]);
}
