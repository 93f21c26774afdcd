/**
 * Keeps each stream's newest records in memory for actors that are slightly behind. Older records
 * are read from the files, because the storage thread must not hold the whole journal.
 */
import { CATCH_UP_PAGE_MAX, type StoredRecord } from '../../store.js';

/** The limit over all streams, so that the whole tail fits in one catch-up page. */
const TAIL_RECORDS_MAX = CATCH_UP_PAGE_MAX;
/** The limit on their total body size, for streams with large records. */
const TAIL_BYTES_MAX = 8 * 1024 * 1024;

interface StreamTail {
  /** The tail has every record of the stream after this id. */
  floorId: number;
  readonly records: StoredRecord[];
}

export class JournalTail {
  private readonly streams = new Map<string, StreamTail>();
  /** The stream of each record, oldest first, for eviction. */
  private order: string[] = [];
  private orderStart = 0;
  private bodyBytes = 0;

  constructor(
    /** Used only for a stream that has no tail yet. */
    private readonly newestId: (stream: string) => number,
  ) {}

  push(record: StoredRecord, newestBefore: number): void {
    const tail = this.streams.get(record.stream) ?? { floorId: newestBefore, records: [] };
    this.streams.set(record.stream, tail);
    tail.records.push(record);
    this.order.push(record.stream);
    this.bodyBytes += record.body.length;
    while (this.size > TAIL_RECORDS_MAX || (this.bodyBytes > TAIL_BYTES_MAX && this.size > 1)) {
      this.dropOldest();
    }
  }

  /** Undefined if the tail does not reach back to `id`. */
  after(stream: string, id: number): readonly StoredRecord[] | undefined {
    const tail = this.streams.get(stream);
    if (tail === undefined) return id >= this.newestId(stream) ? [] : undefined;
    if (id < tail.floorId) return undefined;
    let first = tail.records.length;
    while (first > 0 && (tail.records[first - 1]?.id ?? 0) > id) first -= 1;
    return tail.records.slice(first);
  }

  private get size(): number {
    return this.order.length - this.orderStart;
  }

  private dropOldest(): void {
    const stream = this.order[this.orderStart] ?? '';
    this.orderStart += 1;
    const tail = this.streams.get(stream);
    const dropped = tail?.records.shift();
    if (tail === undefined || dropped === undefined) return;
    tail.floorId = dropped.id;
    this.bodyBytes -= dropped.body.length;
    if (this.orderStart < TAIL_RECORDS_MAX) return;
    this.order = this.order.slice(this.orderStart);
    this.orderStart = 0;
  }
}
