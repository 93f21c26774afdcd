/**
 * What a gateway observes of a run (an experiment or rollout that compares a candidate with the
 * current value), other than its metrics: the users for whom the candidate works or fails, and the
 * values or metrics that the gateway lacks. The server merges these to roll back an obvious failure
 * early.
 */
import { hash } from 'node:crypto';

/** Users are hashed into this many groups. Users in the same group count as one. */
export const USER_GROUPS = 1_024;
/** A release has at most 16 metrics, and few values. */
export const GAPS_MAX = 32;
export const GAP_KINDS = ['value', 'metric'] as const;

/** A value that the gateway cannot serve, or a metric that it does not measure. */
export interface Gap {
  readonly kind: (typeof GAP_KINDS)[number];
  readonly name: string;
}

/** The observations since the previous report. */
export interface Observations {
  /** Users for whom a candidate call succeeded. */
  readonly worked: readonly number[];
  /** Candidate calls that failed while the current value worked. */
  readonly failed: readonly { readonly user: number; readonly calls: number }[];
  readonly gaps: readonly Gap[];
}

export class RunObserver {
  private readonly worked = new Set<number>();
  private readonly failed = new Map<number, number>();
  /**
   * Candidate failures since the last call to the current value. The next such call confirms them
   * if it succeeds, and discards them if it fails.
   */
  private readonly unconfirmed = new Map<number, number>();
  private readonly gaps = new Map<string, Gap>();
  private isCurrentFailing = false;

  constructor(private readonly run: string) {}

  /**
   * Counts one call. A candidate failure counts only while the current value works, so a provider
   * outage is not blamed on the candidate.
   */
  add(arm: 'current' | 'candidate', user: string, hasFailed: boolean): void {
    if (arm === 'current') {
      if (!hasFailed) for (const [group, calls] of this.unconfirmed) add(this.failed, group, calls);
      this.unconfirmed.clear();
      this.isCurrentFailing = hasFailed;
      return;
    }
    const digest = hash('sha256', `${this.run}/${user}`);
    const group = Number.parseInt(digest.slice(0, 8), 16) % USER_GROUPS;
    if (!hasFailed) this.worked.add(group);
    else if (!this.isCurrentFailing) add(this.unconfirmed, group, 1);
  }

  addGap(gap: Gap): void {
    if (this.gaps.size < GAPS_MAX) this.gaps.set(`${gap.kind}/${gap.name}`, gap);
  }

  /** Returns and clears the new observations. Undefined if there are none. */
  take(): Observations | undefined {
    const { worked, failed, gaps } = this;
    if (worked.size + failed.size + gaps.size === 0) return undefined;
    const taken = {
      worked: [...worked],
      failed: [...failed].map(([user, calls]) => ({ user, calls })),
      gaps: [...gaps.values()],
    };
    for (const one of [worked, failed, gaps]) one.clear();
    return taken;
  }
}

function add(counts: Map<number, number>, key: number, count: number): void {
  counts.set(key, (counts.get(key) ?? 0) + count);
}
