/**
 * Query timeouts without a timer per query: one coarse timer checks all in-flight queries. A
 * half-open connection reports no error for minutes; here it is destroyed, which fails all of its
 * queries.
 */
import type { Clock, Timer } from '#runtime/time/clock.js';

export interface InFlight {
  /** Both times are monotonic. */
  readonly sentMs: number;
  readonly deadlineMs: number;
  /**
   * The query was overdue at the last check. It gets one more period, because after a process pause
   * its response may be waiting unread.
   */
  late: boolean;
  /** Fails the query, usually by destroying its connection. */
  readonly abandon: () => void;
}

/** A timeout fires up to two periods late; in return, the timer wakes only eight times a second. */
const CHECK_PERIOD_MS = 125;

/** One per store. Its timer stops at the first check that finds nothing in flight. */
export class QueryTimeout {
  private readonly inFlight = new Set<InFlight>();
  private timer: Timer | undefined;
  private silentSinceMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly clock: Clock) {}

  /**
   * Whether a connection last used at that time may be half-open, because a later query on another
   * connection timed out. The fault that broke one may have broken all.
   */
  mayBeSilent(lastUsedMs: number): boolean {
    return lastUsedMs <= this.silentSinceMs;
  }

  /** On the monotonic clock, for `mayBeSilent`. */
  nowMs(): number {
    return this.clock.monotonicMs();
  }

  /** Calls `abandon` once unless `end` is called within `boundMs`. */
  begin(boundMs: number, abandon: () => void): InFlight {
    const sentMs = this.clock.monotonicMs();
    const entry = { sentMs, deadlineMs: sentMs + boundMs, late: false, abandon };
    this.inFlight.add(entry);
    this.timer ??= this.clock.schedule(() => this.check(), CHECK_PERIOD_MS);
    return entry;
  }

  end(entry: InFlight): void {
    this.inFlight.delete(entry);
  }

  abandonAll(): void {
    for (const entry of this.inFlight) entry.abandon();
    this.inFlight.clear();
    this.timer?.cancel();
    this.timer = undefined;
  }

  private check(): void {
    this.timer = undefined;
    const nowMs = this.clock.monotonicMs();
    for (const entry of this.inFlight) {
      if (entry.deadlineMs > nowMs) continue;
      if (!entry.late) {
        entry.late = true;
        continue;
      }
      this.inFlight.delete(entry);
      this.silentSinceMs = Math.max(this.silentSinceMs, entry.sentMs);
      entry.abandon();
    }
    if (this.inFlight.size > 0)
      this.timer = this.clock.schedule(() => this.check(), CHECK_PERIOD_MS);
  }
}
