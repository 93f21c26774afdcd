/** The model's outbox and audit log. Appends are deferred, as on PostgreSQL, and atomic. */
import { isWanted } from '#audit/format/lookup.js';
import {
  type ChainedRecord,
  type ChainTail,
  checkFollows,
  type EvidenceEvent,
  type EvidencePage,
  type EvidenceSearch,
  type FoundEvidence,
  type QueuedEvent,
  type StoredHead,
} from '#storage/evidence-store.js';

const BEFORE_THE_FIRST: StoredHead = { seq: -1, hash: '' };

/** Rows are immutable, so a shallow copy of the lists is a full snapshot. */
export class ModelEvidence {
  /** Set during an append or a drain, to exclude others. */
  locked = false;

  constructor(
    private queued: readonly QueuedEvent[] = [],
    private records: readonly ChainedRecord[] = [],
    private newestId = 0,
  ) {}

  copy(): ModelEvidence {
    return new ModelEvidence(this.queued, this.records, this.newestId);
  }

  /** The model has a single writer, because it is never interrupted. */
  enqueue(events: readonly EvidenceEvent[]): void {
    const rows = events.map((event, index) => {
      const id = this.newestId + index + 1;
      const chainedCount = this.newestId - this.queued.length;
      return { ...event, id, writer: 'model', count: id, keyId: '', mac: '', chainedCount };
    });
    this.newestId += rows.length;
    this.queued = [...this.queued, ...rows];
  }

  oldest(limit: number): readonly QueuedEvent[] {
    const chainedCount = this.newestId - this.queued.length;
    return this.queued.slice(0, limit).map((event) => ({ ...event, chainedCount }));
  }

  head(): StoredHead {
    const last = this.records.at(-1);
    return last === undefined ? BEFORE_THE_FIRST : { seq: last.seq, hash: last.hash };
  }

  tail(): ChainTail {
    const [first] = this.records;
    const record = this.records.at(-1)?.text ?? '';
    return { ...this.head(), record, chainId: first?.hash ?? '' };
  }

  get pending(): number {
    return this.queued.length;
  }

  /** Appends the records, and removes `events` entries from the outbox. */
  append(records: readonly ChainedRecord[], events: number): void {
    checkFollows(this.head(), records, this.queued.slice(0, events));
    this.records = [...this.records, ...records];
    this.queued = this.queued.slice(events);
  }

  find(ref: string): FoundEvidence | undefined {
    const record = this.records.find((one) => one.ref === ref);
    if (record !== undefined) return { pending: false, record };
    const event = this.queued.find((one) => one.ref === ref);
    if (event === undefined) return undefined;
    return { pending: true, event: { ref, text: event.text } };
  }

  page(afterSeq: number, limit: number): ChainedRecord[] {
    return this.records.filter(({ seq }) => seq > afterSeq).slice(0, limit);
  }

  pageBack(beforeSeq: number, limit: number): ChainedRecord[] {
    const before = this.records.filter(({ seq }) => seq < beforeSeq);
    return before.reverse().slice(0, limit);
  }

  search({ filter, from, isBack, limit }: EvidenceSearch): EvidencePage {
    const { length } = this.records;
    const ahead = isBack ? this.pageBack(from, length) : this.page(from, length);
    const found = ahead.filter(({ text }) => isWanted(text, filter));
    const records = found.slice(0, limit);
    const next = found.length > limit ? records.at(-1)?.seq : undefined;
    return { records, ...(next === undefined ? {} : { next }) };
  }
}
