/**
 * Measures time on a machine that may sleep. The monotonic clock stops during sleep, so only the
 * wall clock reveals it, but the wall clock can be set back.
 */
import type { Clock } from '../../runtime/time/clock.js';

export interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

export function currentMoment(clock: Clock): Moment {
  return { monotonicMs: clock.monotonicMs(), wallMs: clock.wallMs() };
}

/** Elapsed time, including sleep. A forward jump of the wall clock counts as sleep. */
export function msBetween(earlier: Moment, later: Moment): number {
  return Math.max(later.monotonicMs - earlier.monotonicMs, later.wallMs - earlier.wallMs);
}
