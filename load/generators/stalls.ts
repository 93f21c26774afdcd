/** Finds the periods in which a generator's requests took much longer than usual. */

/** A request that takes this long has met a pause, since a usual one takes less than half of it. */
const SLOW_REQUEST_MS = 50;

/** A period in which at least one slow request was open. Times are on the monotonic clock. */
export interface Stall {
  readonly fromMs: number;
  readonly untilMs: number;
  /** The latency of its slowest request. */
  readonly slowestMs: number;
  /** The longest that the generator itself was behind its schedule with one of its requests. */
  readonly sentLateMs: number;
}

export class StallList {
  readonly stalls: Stall[] = [];

  /** Takes the responses in the order of their arrival, and merges slow ones that overlap. */
  record(dueMs: number, sentMs: number, answeredMs: number): void {
    const latencyMs = answeredMs - dueMs;
    if (latencyMs < SLOW_REQUEST_MS) return;
    const overlapping = (this.stalls.at(-1)?.untilMs ?? 0) > dueMs ? this.stalls.pop() : undefined;
    this.stalls.push({
      fromMs: Math.min(dueMs, overlapping?.fromMs ?? dueMs),
      untilMs: answeredMs,
      slowestMs: Math.max(latencyMs, overlapping?.slowestMs ?? 0),
      sentLateMs: Math.max(sentMs - dueMs, overlapping?.sentLateMs ?? 0),
    });
  }
}
