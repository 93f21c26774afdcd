/**
 * Device last-seen times: collected in memory on the hot path and written in batches to their own
 * table, never replayed or written per request.
 */
import type { Clock } from '#runtime/time/clock.js';
import type { Store } from '#storage/store.js';
import type { KnownDevice } from './views/state.js';

const LAST_SEEN_FLUSH_MS = 5_000;
/**
 * The minimum interval between updates of a device's last-seen time. Together with the flush
 * interval and the HTTP threads' cache (`http/forward-auth/`), it keeps `lastSeenAt` accurate to a
 * minute.
 */
const LAST_SEEN_EVERY_SECONDS = 30;
/** The maximum number of devices per statement, which keeps one in the tens of milliseconds. */
const LAST_SEEN_BATCH_MAX = 5_000;

/** This replica's unwritten last-seen times. A crash loses those since the last flush. */
export class LastSeenTracker {
  private noted = new Map<string, number>();
  private flushedAtMs: number;

  constructor(
    private readonly store: Store,
    private readonly clock: Clock,
  ) {
    this.flushedAtMs = clock.monotonicMs();
  }

  /** Notes that a device was seen. It does no I/O, and most calls only compare two numbers. */
  note(device: KnownDevice, storeTimeMs: number): void {
    const nowSeconds = Math.floor(storeTimeMs / 1000);
    if (nowSeconds - device.notedAtSeconds < LAST_SEEN_EVERY_SECONDS) return;
    device.notedAtSeconds = nowSeconds;
    this.noted.set(device.id, storeTimeMs);
  }

  /** The stored times, merged with newer ones that this replica has not written yet. */
  async lastSeenMs(ids: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const seen = ids.length === 0 ? new Map<string, number>() : await this.store.lastSeenOf(ids);
    for (const id of ids) {
      const notedMs = this.noted.get(id);
      if (notedMs !== undefined && notedMs > (seen.get(id) ?? 0)) seen.set(id, notedMs);
    }
    return seen;
  }

  async flushIfDue(): Promise<void> {
    if (this.clock.monotonicMs() - this.flushedAtMs >= LAST_SEEN_FLUSH_MS) await this.flush();
  }

  /** Writes the pending times. On failure, keeps the unwritten ones for the next flush. */
  async flush(): Promise<void> {
    this.flushedAtMs = this.clock.monotonicMs();
    const waiting = [...this.noted];
    this.noted = new Map();
    for (let from = 0; from < waiting.length; from += LAST_SEEN_BATCH_MAX) {
      try {
        await this.store.recordLastSeen(new Map(waiting.slice(from, from + LAST_SEEN_BATCH_MAX)));
      } catch (error) {
        for (const [id, seenAtMs] of waiting.slice(from)) {
          if (!this.noted.has(id)) this.noted.set(id, seenAtMs);
        }
        throw error;
      }
    }
  }
}
