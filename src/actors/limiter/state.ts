/**
 * Counts failed authentication attempts on this replica, by key (a class of credential and an
 * address). A key with `FAILURE_BURST` failures in one window is blocked for `BLOCK_MS`. Pure,
 * bounded, and on the monotonic clock.
 */

import { type Aging, AgingMap } from './aging-map.js';

/** The failures allowed per address and window, across all replicas. */
export const FAILURE_BURST = 10;
/** The counting window, which starts at the first failure. */
export const FAILURE_WINDOW_MS = 60_000;
/** How long an address is blocked after exhausting its budget. At least the window. */
export const BLOCK_MS = 60_000;
/** The most keys tracked: ten times the 10,000 addresses of a large attack, in about 30 MB. */
export const TRACKED_MAX = 100_000;

interface Window extends Aging {
  failures: number;
}

export class LocalBudget {
  private readonly windows = new AgingMap<Window>();
  private readonly blocks = new AgingMap<Aging>();
  /** Keys evicted early because the table was full. */
  evicted = 0;

  constructor(private readonly trackedMax = TRACKED_MAX) {}

  get blocked(): number {
    return this.blocks.size;
  }

  get tracked(): number {
    return this.windows.size + this.blocks.size;
  }

  /** The remaining block time, or 0. */
  blockedForMs(key: string, nowMs: number): number {
    return Math.max(0, (this.blocks.get(key)?.endsAtMs ?? nowMs) - nowMs);
  }

  /** Counts a failure of an unblocked key, and blocks it on reaching `FAILURE_BURST`. */
  fail(key: string, nowMs: number): void {
    this.forgetEnded(nowMs);
    const window = this.windows.get(key);
    const failures = (window?.failures ?? 0) + 1;
    if (failures >= FAILURE_BURST) {
      this.block(key, nowMs);
    } else if (window !== undefined) {
      window.failures = failures;
    } else {
      this.evictIfFull();
      this.windows.add({ key, failures, endsAtMs: nowMs + FAILURE_WINDOW_MS });
    }
  }

  /** Blocks a key, but does not extend an existing block. */
  block(key: string, nowMs: number): void {
    this.forgetEnded(nowMs);
    if (this.blocks.get(key) !== undefined) return;
    this.windows.remove(key);
    this.evictIfFull();
    this.blocks.add({ key, endsAtMs: nowMs + BLOCK_MS });
  }

  forgetEnded(nowMs: number): void {
    this.windows.removeEnded(nowMs);
    this.blocks.removeEnded(nowMs);
  }

  /** Evicts unblocked keys first, so that the worst offenders are forgotten last. */
  private evictIfFull(): void {
    if (this.tracked < this.trackedMax) return;
    if (this.windows.removeOldest() || this.blocks.removeOldest()) this.evicted += 1;
  }
}
