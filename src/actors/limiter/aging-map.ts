/**
 * A map whose entries share one lifetime and therefore expire in insertion order. A separate queue
 * tracks that order, because getting the first key of a `Map` scans every entry deleted before it,
 * which costs 90 µs with a churn of 100,000 entries.
 */

/** `endsAtMs` is the expiration time on the monotonic clock. */
export interface Aging {
  readonly key: string;
  readonly endsAtMs: number;
}

/** Stale entries tolerated before the queue is rebuilt. Avoids rebuilding a short queue. */
const SPARE_MAX = 1_024;

/** All operations take amortized constant time. */
export class AgingMap<Entry extends Aging> {
  private readonly entries = new Map<string, Entry>();
  /** Entries in expiration order, including ones already removed from the map. */
  private queue: Entry[] = [];
  private head = 0;

  get size(): number {
    return this.entries.size;
  }

  get(key: string): Entry | undefined {
    return this.entries.get(key);
  }

  /** The entry must expire after all existing ones, and its key must be new. */
  add(entry: Entry): void {
    this.entries.set(entry.key, entry);
    this.queue.push(entry);
    if (this.queue.length <= 2 * this.entries.size + SPARE_MAX) return;
    this.queue = [...this.entries.values()];
    this.head = 0;
  }

  remove(key: string): void {
    this.entries.delete(key);
  }

  removeEnded(nowMs: number): void {
    for (let oldest = this.oldest(); oldest !== undefined; oldest = this.oldest()) {
      if (oldest.endsAtMs > nowMs) return;
      this.entries.delete(oldest.key);
    }
  }

  removeOldest(): boolean {
    const oldest = this.oldest();
    return oldest !== undefined && this.entries.delete(oldest.key);
  }

  private oldest(): Entry | undefined {
    for (; this.head < this.queue.length; this.head += 1) {
      const entry = this.queue[this.head];
      if (entry !== undefined && this.entries.get(entry.key) === entry) return entry;
    }
    return undefined;
  }
}
