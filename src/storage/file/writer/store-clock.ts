/**
 * The storage clock. It follows the system clock but ignores small backward steps, even across
 * restarts, so that they cannot revive expired data.
 */
import type { Clock } from '#runtime/time/clock.js';
import type { HeadsWriter } from '../heads.js';

/**
 * The largest backward step that is ignored. It exceeds the steps of time synchronization. A larger
 * step corrects a wrong clock and is followed, since freezing for years would be worse.
 */
const STEP_BACK_MAX_MS = 10 * 60_000;

/** The storage time, given the latest one reported and the system's wall clock. */
export function storeTime(newestMs: number, wallMs: number): number {
  return wallMs < newestMs && newestMs - wallMs <= STEP_BACK_MAX_MS ? newestMs : wallMs;
}

/** The storage thread's side; actor threads read the newest time from shared memory. */
export class StoreClock {
  private newestMs = 0;

  constructor(
    private readonly clock: Clock,
    private readonly heads: HeadsWriter,
  ) {}

  /** Milliseconds since the Unix epoch. */
  nowMs(): number {
    this.set(storeTime(this.newestMs, this.clock.wallMs()));
    return this.newestMs;
  }

  /** Restores a time that was recorded before this process started. */
  restore(timeMs: number): void {
    this.set(timeMs);
  }

  private set(timeMs: number): void {
    if (timeMs === this.newestMs) return;
    this.newestMs = timeMs;
    this.heads.setClock(timeMs);
  }
}
