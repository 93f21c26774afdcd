/**
 * Releases an HTTP thread's reports in groups. A large fleet's reports arrive evenly, a few
 * milliseconds apart, so each would otherwise get its own catch-up read and commit.
 */
import { type Clock, delay } from '#runtime/time/clock.js';

/** The shortest time between two groups. */
export const GROUP_PERIOD_MS = 100;

export class ReportPacer {
  private releasedAtMs = Number.NEGATIVE_INFINITY;
  private group: Promise<void> | undefined;

  constructor(private readonly clock: Clock) {}

  /** Resolves when the caller's group may proceed; immediately after a quiet period. */
  wait(): Promise<void> {
    if (this.group !== undefined) return this.group;
    const { clock } = this;
    const nowMs = clock.monotonicMs();
    const waitMs = this.releasedAtMs + GROUP_PERIOD_MS - nowMs;
    if (waitMs <= 0) {
      this.releasedAtMs = nowMs;
      return Promise.resolve();
    }
    this.group = delay(clock, waitMs).then(() => {
      this.group = undefined;
      this.releasedAtMs = clock.monotonicMs();
    });
    return this.group;
  }
}
