/**
 * Lease values and pure functions. Storage owns the rows and the clock that expires them
 * (`LeaseStore`); the elector schedules the claims (`elector.ts`).
 *
 * For why fencing tokens come from the database clock, see `docs/internals/adr/0002-leases.md`.
 *
 * A term is one holder's tenure under one fencing token. Storage grants it for `ttlMs` from when it
 * evaluates the claim, which is after the claim was sent. The holder trusts its term only until
 * `sent + trustMs` on its monotonic clock, and `trustMs` is less than `ttlMs`. It therefore always
 * stops before storage can grant the next term, regardless of network delay.
 */

/**
 * Identifies a term. Storage checks it on a leader's fenced writes, and rejects those of an ended
 * term.
 */
export interface Fence {
  readonly lease: string;
  /** Identifies one candidacy of one process, and is never reused after its term. */
  readonly holder: string;
  /** The fencing token: increases with each term of the lease, and stays below 2^53. */
  readonly token: number;
}

/** The payload of a call that is declared `fenced` includes this. */
export interface UnderTerm {
  readonly fence: Fence;
}

export interface Term extends Fence {
  /** Monotonic time at which the holder must stop acting, even if the lease is still live. */
  readonly trustedUntilMs: number;
}

export interface LeaseRow extends Fence {
  /** The time until expiry on the storage clock. At 0 or less, the lease is free. */
  readonly remainingMs: number;
}

export interface LeaseClaim {
  readonly lease: string;
  readonly holder: string;
}

/** The result of a claim, with the lease's current holder. */
export interface ClaimedLease extends LeaseRow {
  readonly granted: boolean;
  /** The fencing token of the term that an operator asked to end, if any. */
  readonly stepDownToken: number | null;
}

/** One row per lease, expired by one clock for all replicas. Database calls have a timeout. */
export interface LeaseStore {
  /**
   * Grants each lease that is free, expired or already the claimant's. Renewing a live lease keeps
   * its fencing token; any other grant increases it. Takes one round trip, and returns results in
   * order.
   */
  claim(claims: readonly LeaseClaim[], ttlMs: number): Promise<readonly ClaimedLease[]>;
  /**
   * Frees leases that still match their fence, and notifies other replicas. Their fencing tokens
   * are not reset.
   */
  release(fences: readonly Fence[]): Promise<void>;
  /**
   * Whether this replica is notified when another releases a lease. If not, candidates must poll
   * often.
   */
  readonly isHinted: boolean;
  /** `callback` is called when a lease may have become free, or a step-down was requested. */
  onHint(callback: () => void): void;
  close(): Promise<void>;
}

export interface LeaseTiming {
  readonly ttlMs: number;
  /**
   * The interval of renewals: a third of the TTL, so that one lost response does not end a term.
   */
  readonly renewEveryMs: number;
  /** How long a claim is trusted from the moment it was sent. */
  readonly trustMs: number;
  readonly retryMs: number;
  /** A candidate's polling interval without notifications. */
  readonly campaignEveryMs: number;
  /**
   * A candidate's polling interval with notifications. It claims sooner if the lease expires
   * sooner.
   */
  readonly hintedCampaignMs: number;
  /** How long an ended term's tasks have to stop before the lease is released. */
  readonly windUpMs: number;
}

/** The shortest TTL. With less, a process pause or a slow commit would end terms needlessly. */
export const LEASE_TTL_MIN_MS = 1_000;
/** The longest TTL. With more, a dead leader's work would stall for too long. */
export const LEASE_TTL_MAX_MS = 300_000;
/** The polling interval without notifications, which bounds the failover delay after a release. */
const CAMPAIGN_EVERY_MS = 500;
/**
 * The shortest polling interval with notifications. A candidate still claims when the lease is due
 * to expire.
 */
const HINTED_CAMPAIGN_MIN_MS = 1_500;
/** The longest wait for an ended term's tasks. The writes of a task that outlasts it are fenced. */
const WIND_UP_MAX_MS = 1_000;

export function leaseTiming(ttlMs: number): LeaseTiming {
  if (!(ttlMs >= LEASE_TTL_MIN_MS && ttlMs <= LEASE_TTL_MAX_MS)) {
    throw new RangeError(
      `The lease TTL must be ${LEASE_TTL_MIN_MS} to ${LEASE_TTL_MAX_MS} ms, not ${ttlMs}.`,
    );
  }
  const renewEveryMs = ttlMs / 3;
  return {
    ttlMs,
    renewEveryMs,
    trustMs: ttlMs - renewEveryMs,
    retryMs: ttlMs / 15,
    campaignEveryMs: Math.min(CAMPAIGN_EVERY_MS, renewEveryMs),
    hintedCampaignMs: Math.max(HINTED_CAMPAIGN_MIN_MS, renewEveryMs),
    windUpMs: Math.min(WIND_UP_MAX_MS, renewEveryMs / 2),
  };
}

export function termOf(fence: Fence, sentMs: number, timing: LeaseTiming): Term {
  const { lease, holder, token } = fence;
  return { lease, holder, token, trustedUntilMs: sentMs + timing.trustMs };
}

/** Whether the holder may still act under a term. `nowMs` is on the monotonic clock. */
export function isTrusted(term: Term, nowMs: number): boolean {
  return nowMs < term.trustedUntilMs;
}

export function isSameTerm(a: Fence, b: Fence): boolean {
  return a.lease === b.lease && a.holder === b.holder && a.token === b.token;
}

export function renews(term: Term, answer: ClaimedLease): boolean {
  return answer.granted && isSameTerm(term, answer);
}

/** The monotonic time at which a denied candidate should claim again. */
export function nextCampaignMs(
  answer: LeaseRow,
  answeredMs: number,
  timing: LeaseTiming,
  isHinted: boolean,
): number {
  const every = isHinted ? timing.hintedCampaignMs : timing.campaignEveryMs;
  const runsOutMs = Math.max(0, answer.remainingMs);
  return answeredMs + Math.min(every, runsOutMs);
}
