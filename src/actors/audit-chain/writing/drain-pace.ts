/**
 * Decides when the chainer next moves pending events into the audit log (a drain). Under load it
 * waits for a fuller batch, because a transaction costs as much as dozens of its events.
 */
import { DRAIN_BATCH_MAX } from '#storage/evidence-store.js';

/** Fewer events at once are not a load, and the next ones are chained without a pause. */
const BUSY_EVENTS_MIN = 4;
/** The batch size to aim for. It leaves room for the events that arrive until the next check. */
const WANTED_EVENTS = DRAIN_BATCH_MAX * 0.75;
/** The longest pause, a small part of the two seconds within which any replica chains an event. */
const PAUSE_MS_MAX = 200;

/** The pace of one chainer. Times are on the monotonic clock. */
export class DrainPace {
  private lastMs = Number.NEGATIVE_INFINITY;
  private dueMs = Number.NEGATIVE_INFINITY;

  isDue(nowMs: number): boolean {
    return nowMs >= this.dueMs;
  }

  /** Notes a drain that began at `startMs`. The next is due when a batch should be ready. */
  drained(events: number, startMs: number): void {
    const fillMs = ((startMs - this.lastMs) * WANTED_EVENTS) / events;
    this.dueMs = startMs + (events < BUSY_EVENTS_MIN ? 0 : Math.min(fillMs, PAUSE_MS_MAX));
    this.lastMs = startMs;
  }
}
