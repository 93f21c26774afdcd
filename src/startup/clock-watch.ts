/**
 * Detects skew between the system clock and the database clock. Leases and most expirations use the
 * database clock, but skew is misleading when comparing the logs of two replicas.
 */

import { FaultSeries } from '#runtime/log/fault-series.js';
import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';

/** NTP keeps clocks within milliseconds. A skew this large is noticeable when comparing logs. */
const AHEAD_MAX_MS = 5_000;

export class ClockWatch {
  /** How far the system clock is ahead of the database's. Negative if it is behind. */
  aheadMs = 0;
  private readonly faults: FaultSeries;

  constructor(
    private readonly clock: Clock,
    log: Log,
  ) {
    this.faults = new FaultSeries(log, clock);
  }

  /**
   * Measures the skew. `storeMs` was read from the database between `sentAtMs`, on the system
   * clock, and now, so only a value outside that interval counts as skew.
   */
  compare(sentAtMs: number, storeMs: number): void {
    const nowMs = this.clock.wallMs();
    this.aheadMs = Math.max(0, sentAtMs - storeMs) + Math.min(0, nowMs - storeMs);
    const aheadSeconds = Math.round(this.aheadMs / 1_000);
    if (Math.abs(this.aheadMs) <= AHEAD_MAX_MS) this.faults.succeeded();
    else this.faults.failed({ aheadSeconds }, 'The system clock differs from the database clock.');
  }
}
