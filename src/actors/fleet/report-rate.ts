/** Limits the reports that one replica accepts per reporter and kind, in a sliding window. */
import type { Clock } from '#runtime/time/clock.js';

const REPORTS_MAX = 6;
const WINDOW_MS = 60_000;

/** Keeps report times in two maps that rotate each window, so that idle keys are dropped. */
export class ReportRate {
  /** Monotonic times of the latest reports, oldest first. */
  private young = new Map<string, readonly number[]>();
  private old = new Map<string, readonly number[]>();
  private youngSinceMs: number;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {
    this.youngSinceMs = clock.monotonicMs();
  }

  /** Seconds until another report is allowed, or 0. `pending` reports are not committed yet. */
  waitSeconds(key: string, pending: number): number {
    const nowMs = this.clock.monotonicMs();
    const recent = this.recent(key, nowMs);
    if (recent.length + pending < REPORTS_MAX) return 0;
    return Math.ceil(((recent[0] ?? nowMs) + WINDOW_MS - nowMs) / 1000);
  }

  add(key: string): void {
    const nowMs = this.clock.monotonicMs();
    const recent = this.recent(key, nowMs);
    if (nowMs - this.youngSinceMs >= WINDOW_MS) {
      this.old = this.young;
      this.young = new Map();
      this.youngSinceMs = nowMs;
    }
    this.young.set(key, [...recent, nowMs]);
  }

  private recent(key: string, nowMs: number): readonly number[] {
    const times = this.young.get(key) ?? this.old.get(key) ?? [];
    return times.filter((atMs) => nowMs - atMs < WINDOW_MS);
  }
}
