/**
 * Detects skew between the system clock and the database clock. No decision depends on the system
 * clock, but skew is misleading when comparing the logs of two replicas.
 */

import { FaultSeries } from '../runtime/log/fault-series.js';
import type { Log } from '../runtime/log/log.js';
import type { Clock } from '../runtime/time/clock.js';

/** A clock that is kept by NTP is right to some ms; whoever reads logs side by side sees this. */
const AHEAD_MAX_MS = 5_000;

/** Of one replica. */
export class ClockWatch {
  /** Below 0: it is behind. */
  aheadMs = 0;
  private readonly faults: FaultSeries;

  constructor(
    private readonly clock: Clock,
    log: Log,
  ) {
    this.faults = new FaultSeries(log, clock);
  }

  /** The store's clock, as it was at some moment between `askedAtMs` of this one and now. */
  compare(askedAtMs: number, storeMs: number): void {
    const nowMs = this.clock.wallMs();
    this.aheadMs = Math.max(0, askedAtMs - storeMs) + Math.min(0, nowMs - storeMs);
    const aheadSeconds = Math.round(this.aheadMs / 1_000);
    if (Math.abs(this.aheadMs) <= AHEAD_MAX_MS) this.faults.succeeded();
    else this.faults.failed({ aheadSeconds }, 'The system clock differs from the database clock.');
  }
}
