/**
 * Aligns the periodic background work of a thread's actors. Each runs at the multiples of its
 * period, counted from one origin, so work that is due together starts in one synchronous step, and
 * storage can combine its reads.
 */
import type { Clock, Timer } from './clock.js';

interface Waiting {
  /** When the work is due, counted from the origin. */
  readonly dueMs: number;
  readonly timer: Timer;
}

export class Beat {
  private readonly originMs: number;
  private readonly waiting = new Map<() => void, Waiting>();

  /** `phaseMs` moves the origin into the past, which shifts all beats. */
  constructor(
    private readonly clock: Clock,
    phaseMs = 0,
  ) {
    this.originMs = clock.monotonicMs() - phaseMs;
  }

  /**
   * Calls `work` until canceled, at most `periodMs` after its last call has ended. `work` must
   * neither throw nor reject.
   */
  repeat(periodMs: number, work: () => Promise<void>): Timer {
    let isCanceled = false;
    let dueMs = 0;
    const run = (): void => void work().then(scheduleNext);
    const scheduleNext = (): void => {
      if (isCanceled) return;
      // A timer can fire a millisecond early, which must not repeat the same beat.
      const nowMs = Math.max(this.clock.monotonicMs() - this.originMs, dueMs);
      dueMs = (Math.floor(nowMs / periodMs) + 1) * periodMs;
      const timer = this.clock.schedule(() => this.runAll(dueMs), dueMs - nowMs);
      this.waiting.set(run, { dueMs, timer });
    };
    scheduleNext();
    return {
      cancel: () => {
        isCanceled = true;
        this.remove(run);
      },
    };
  }

  private runAll(atMs: number): void {
    for (const [run, { dueMs }] of this.waiting) {
      if (dueMs !== atMs) continue;
      this.remove(run);
      run();
    }
  }

  private remove(run: () => void): void {
    this.waiting.get(run)?.timer.cancel();
    this.waiting.delete(run);
  }
}
