/**
 * The clock of one simulated thread. While the thread is held (paused or busy), time passes but its
 * timers do not run. They run in order when it is released. A dead thread runs nothing.
 */
import type { Clock, Timer } from '#runtime/time/clock.js';

export class ThreadClock implements Clock {
  private waiting: (() => void)[] = [];
  private holds = 0;
  private heldSinceMs = 0;
  private heldBeforeMs = 0;
  private dead = false;

  constructor(private readonly base: Clock) {}

  wallMs(): number {
    return this.base.wallMs();
  }

  monotonicMs(): number {
    return this.base.monotonicMs();
  }

  schedule(callback: () => void, delayMs: number): Timer {
    let cancelled = false;
    const due = (): void => {
      if (cancelled || this.dead) return;
      if (this.holds > 0) this.waiting.push(due);
      else callback();
    };
    this.base.schedule(due, delayMs);
    return {
      cancel: () => {
        cancelled = true;
      },
    };
  }

  afterTurn(callback: () => void): void {
    this.schedule(callback, 0);
  }

  get held(): boolean {
    return this.holds > 0;
  }

  /** Holds nest, because a process may be paused while it is busy. Each needs a release. */
  hold(): void {
    if (this.holds === 0) this.heldSinceMs = this.monotonicMs();
    this.holds += 1;
  }

  release(): void {
    this.holds -= 1;
    if (this.holds > 0) return;
    this.heldBeforeMs += this.monotonicMs() - this.heldSinceMs;
    const { waiting } = this;
    this.waiting = [];
    for (const due of waiting) this.base.schedule(due, 0);
  }

  /** The total time for which it has been held. */
  heldMs(): number {
    return this.heldBeforeMs + (this.holds > 0 ? this.monotonicMs() - this.heldSinceMs : 0);
  }

  die(): void {
    this.dead = true;
    this.waiting = [];
  }
}
