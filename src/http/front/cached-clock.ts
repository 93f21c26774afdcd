/** The monotonic clock, cached for one event-loop iteration unless precision matters. */
import type { Clock } from '#runtime/time/clock.js';

/** Serves durations and freshness checks where a clock read per response would cost too much. */
export class CachedClock {
  private readMs = 0;
  private fresh = false;
  private readonly invalidate: () => void;

  constructor(private readonly clock: Clock) {
    this.invalidate = () => {
      this.fresh = false;
    };
  }

  /** Reads the clock again (65 ns): the process may have been suspended in this iteration. */
  preciselyMs(): number {
    this.nowMs();
    this.readMs = this.clock.monotonicMs();
    return this.readMs;
  }

  nowMs(): number {
    if (!this.fresh) {
      this.fresh = true;
      this.readMs = this.clock.monotonicMs();
      this.clock.afterTurn(this.invalidate);
    }
    return this.readMs;
  }
}
