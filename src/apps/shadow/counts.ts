/** The counters of `halo-shadow`, as plain data for the metrics renderer. */
import type { MetricFamily } from '#http/metrics/families.js';
import type { CallResult } from './call-candidate.js';

export interface ShadowCount {
  readonly candidate: string;
  readonly outcome: string;
  readonly count: number;
}

/** Totals since startup. */
export interface ShadowSnapshot {
  readonly decided: readonly ShadowCount[];
  readonly called: readonly ShadowCount[];
  readonly spent: readonly ShadowCount[];
  readonly inFlight: number;
}

export class ShadowCounts {
  private readonly decisions = new Map<string, ShadowCount>();
  private readonly calls = new Map<string, ShadowCount>();
  private readonly spent = new Map<string, ShadowCount>();

  /** `reason`: why the candidate is skipped, if it is. */
  decided(candidate: string, reason: string | undefined): void {
    add(this.decisions, candidate, reason ?? 'taken', 1);
  }

  called(candidate: string, { failure }: CallResult, charged: number): void {
    add(this.calls, candidate, failure ?? 'answered', 1);
    add(this.spent, candidate, '', charged);
  }

  snapshot(inFlight: number): ShadowSnapshot {
    const [decided, called] = [this.decisions, this.calls].map((counts) => [...counts.values()]);
    const spent = [...this.spent.values()];
    return { decided: decided ?? [], called: called ?? [], spent, inFlight };
  }
}

function add(
  counts: Map<string, ShadowCount>,
  candidate: string,
  outcome: string,
  more: number,
): void {
  const key = JSON.stringify([candidate, outcome]);
  counts.set(key, { candidate, outcome, count: (counts.get(key)?.count ?? 0) + more });
}

export function shadowFamilies(snapshots: readonly ShadowSnapshot[]): MetricFamily[] {
  const samples = (of: 'decided' | 'called', label: string) =>
    snapshots.flatMap((one) =>
      one[of].map(({ candidate, outcome, count }) => ({
        labels: { candidate, [label]: outcome },
        value: count,
      })),
    );
  const spent = snapshots.flatMap((one) =>
    one.spent.map(({ candidate, count }) => ({ labels: { candidate }, value: count })),
  );
  const inFlight = snapshots.reduce((sum, one) => sum + one.inFlight, 0);
  return [
    {
      name: 'halo_shadow_decisions_total',
      help: 'Candidates considered for jobs, by outcome (taken, or the reason for skipping).',
      type: 'counter',
      samples: samples('decided', 'decision'),
    },
    {
      name: 'halo_shadow_calls_total',
      help: 'Completed candidate calls, by outcome (answered, or the reason for failure).',
      type: 'counter',
      samples: samples('called', 'outcome'),
    },
    {
      name: 'halo_shadow_spent_microusd_total',
      help: 'Total cost of completed candidate calls.',
      type: 'counter',
      samples: spent,
    },
    {
      name: 'halo_shadow_in_flight',
      help: 'Candidate calls that are not yet settled.',
      type: 'gauge',
      samples: [{ labels: {}, value: inFlight }],
    },
  ];
}
