/** Exports the overview's problems as `halo_problems`, so that each of them can raise an alert. */
import type { MetricFamily } from '#http/metrics/families.js';
import { type Clock, delay } from '#runtime/time/clock.js';

export interface ProblemKind {
  readonly code: string;
  readonly severity: string;
}

/** Scrapes within this time share one run of the checks, as consoles do. */
const SHARED_MS = 1_000;
/** A scrape never waits longer, because the other metrics matter most when storage hangs. */
const WAIT_MS = 1_000;
/** A result is trusted for two scrapes at the usual interval. An older one could hide a problem. */
const RESULT_AGE_MAX_MS = 30_000;
const UNKNOWN: ProblemKind = { code: 'check_failed', severity: 'warning' };

/** Runs on the main thread, and starts the checks only when the metrics are scraped. */
export class ProblemMetric {
  private last: { readonly problems: readonly ProblemKind[]; readonly atMs: number } | undefined;
  private running: Promise<void> | undefined;

  /** `check` resolves with undefined if no HTTP thread responds. */
  constructor(
    private readonly check: () => Promise<readonly ProblemKind[] | undefined>,
    private readonly clock: Clock,
  ) {}

  async family(): Promise<MetricFamily> {
    if (this.ageMs() >= SHARED_MS) {
      this.running ??= this.run();
      await Promise.race([this.running, delay(this.clock, WAIT_MS)]);
    }
    const known = this.last?.problems ?? [];
    const isUnknown = this.ageMs() > RESULT_AGE_MAX_MS;
    const counts = new Map<string, { labels: Record<string, string>; value: number }>();
    for (const { code, severity } of isUnknown ? [...known, UNKNOWN] : known) {
      const key = `${code} ${severity}`;
      counts.set(key, { labels: { code, severity }, value: (counts.get(key)?.value ?? 0) + 1 });
    }
    return {
      name: 'halo_problems',
      help: 'Problems that the overview currently shows.',
      type: 'gauge',
      samples: [...counts.values()],
    };
  }

  private ageMs(): number {
    return this.clock.monotonicMs() - (this.last?.atMs ?? -Infinity);
  }

  private async run(): Promise<void> {
    const problems = await this.check().catch(() => undefined);
    if (problems !== undefined) this.last = { problems, atMs: this.clock.monotonicMs() };
    this.running = undefined;
  }
}
