/**
 * An allocation-free histogram in the form that `/metrics` renders: plain data that crosses
 * threads.
 */

/** Upper bounds in milliseconds, from a catch-up read on loopback to a call near its deadline. */
export const LATENCY_BOUNDS_MS: readonly number[] = [
  0.1, 0.25, 0.5, 1, 2.5, 5, 10, 25, 50, 100, 250, 1000, 5000,
];
/** Upper bounds of batch sizes: powers of four up to the largest batch taken at once. */
export const BATCH_BOUNDS: readonly number[] = [1, 4, 16, 64, 256, 1024, 4096];

/** A histogram as plain data. The bounds and the sum have the unit of the observed values. */
export interface HistogramSnapshot {
  readonly bounds: readonly number[];
  /** Observations per bucket, not cumulative; one more than bounds, the last without a bound. */
  readonly counts: readonly number[];
  readonly sum: number;
}

/**
 * Counts observations in buckets whose bounds are inclusive and ascending. The search is linear
 * from the smallest bound, because most observations are small.
 */
export class Histogram {
  private readonly counts: number[];
  private sum = 0;

  constructor(private readonly bounds: readonly number[]) {
    this.counts = new Array<number>(bounds.length + 1).fill(0);
  }

  observe(value: number): void {
    let bucket = 0;
    while (bucket < this.bounds.length && value > (this.bounds[bucket] as number)) bucket += 1;
    this.counts[bucket] = (this.counts[bucket] as number) + 1;
    this.sum += value;
  }

  snapshot(): HistogramSnapshot {
    return { bounds: this.bounds, counts: [...this.counts], sum: this.sum };
  }
}
