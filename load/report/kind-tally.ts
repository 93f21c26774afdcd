/** Latencies by request kind, in the form that the generator process sends. */
import type { KindMeasured } from './report.js';
import { LatencyHistogram, type LatencySamples } from './statistics.js';

export type KindSamples = Readonly<Record<string, LatencySamples>>;

/** The name of the totals row. */
export const ALL_KINDS = 'all';

export class KindTally {
  private readonly histograms = new Map<string, LatencyHistogram>();

  record(kind: string, latencyMs: number): void {
    this.histogram(kind).record(latencyMs * 1000);
  }

  count(kind: string): number {
    return this.histograms.get(kind)?.count ?? 0;
  }

  merge(samples: KindSamples): void {
    for (const [kind, of] of Object.entries(samples)) this.histogram(kind).merge(of);
  }

  samples(): KindSamples {
    return Object.fromEntries(
      [...this.histograms].map(([kind, histogram]) => [kind, histogram.samples()]),
    );
  }

  /** One row per kind, plus a totals row. */
  rows(): KindMeasured[] {
    const all = new LatencyHistogram();
    for (const histogram of this.histograms.values()) all.merge(histogram.samples());
    return [...this.histograms, [ALL_KINDS, all] as const].map(([kind, histogram]) => ({
      kind,
      answered: histogram.count,
      p50Ms: histogram.percentile(50) / 1000,
      p95Ms: histogram.percentile(95) / 1000,
      p99Ms: histogram.percentile(99) / 1000,
      maxMs: histogram.max / 1000,
    }));
  }

  private histogram(kind: string): LatencyHistogram {
    return this.histograms.getOrInsertComputed(kind, () => new LatencyHistogram());
  }
}
