/**
 * Measures how long this process was stalled. It proxies the replicas' database connections and
 * keeps the reference clock, so a deadline missed during a stall is not counted as a failure.
 */
const TICK_MS = 10;
/** Shorter delays are normal on a busy machine, and the time limits allow for them. */
const NOTICED_MS = 50;

/** Measures from construction until `stop`. */
export class StallMeter {
  private readonly stalls: { readonly endMs: number; readonly forMs: number }[] = [];
  private readonly timer = setInterval(() => this.tick(), TICK_MS);
  private lastMs: number;

  /** `now` is a monotonic clock in ms. */
  constructor(private readonly now = () => performance.now()) {
    this.lastMs = now();
  }

  /** Total stall time since `fromMs`, in ms. */
  since(fromMs: number): number {
    // After a stall, the caller may run before the timer fires.
    this.tick();
    return this.stalls
      .filter(({ endMs }) => endMs > fromMs)
      .reduce((sum, { endMs, forMs }) => sum + Math.min(forMs, endMs - fromMs), 0);
  }

  stop(): void {
    clearInterval(this.timer);
  }

  private tick(): void {
    const nowMs = this.now();
    const forMs = nowMs - this.lastMs - TICK_MS;
    if (forMs > NOTICED_MS) this.stalls.push({ endMs: nowMs, forMs });
    this.lastMs = nowMs;
  }
}
