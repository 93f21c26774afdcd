/**
 * Tracks the policies that this replica has used lately. Replicas publish these lists, and the
 * overview reports two that have none in common, without comparing their clocks.
 */

/** How long replicas may differ: longer than a ConfigMap or a Git sync takes to reach them all. */
export const POLICY_SPREAD_MS = 5 * 60_000;
/** The most digests to keep, enough for a change every ten seconds. The oldest are dropped. */
const DIGESTS_MAX = 30;

export class RecentPolicies {
  /** When each digest was last active, oldest first. */
  private readonly activeAtMs = new Map<string, number>();
  private firstAtMs: number | undefined;

  /** Returns the digests of the last `POLICY_SPREAD_MS`, once it has watched for that long. */
  note(digest: string | undefined, nowMs: number): string[] | undefined {
    if (digest === undefined) return undefined;
    const { activeAtMs } = this;
    this.firstAtMs ??= nowMs;
    activeAtMs.delete(digest);
    activeAtMs.set(digest, nowMs);
    for (const [old, atMs] of activeAtMs) {
      if (nowMs - atMs >= POLICY_SPREAD_MS || activeAtMs.size > DIGESTS_MAX) activeAtMs.delete(old);
    }
    return nowMs - this.firstAtMs < POLICY_SPREAD_MS ? undefined : [...activeAtMs.keys()];
  }
}
