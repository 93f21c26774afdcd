/**
 * The calls of the limiter, which blocks an address after repeated failed authentication attempts.
 */

import type { FailedAttempt, FailureClass } from '#http/callers/failure-classes.js';
import { actor, read, write } from '#runtime/actors/contract.js';

/** The address is not rate-limited, so the caller returns the attempt's original error. */
export const WITHIN_BUDGET = 'within_budget';

/** The limiter's status and metrics. Counters reset when the actor restarts. */
export interface LimiterFacts {
  /** Currently blocked addresses, counted once per class. */
  readonly blocked: number;
  /** Tracked addresses, including blocked ones. */
  readonly tracked: number;
  /** Addresses evicted early because the table was full. */
  readonly evicted: number;
  readonly failures: Readonly<Record<FailureClass, number>>;
  /** Counter updates that failed or timed out. */
  readonly storeErrors: number;
  /** Addresses counted only locally, because of the write cap or unavailable storage. */
  readonly writesDropped: number;
}

/** The limiter is called only after an attempt has failed. */
export const limiter = actor(
  'limiter',
  { threadIndex: 5 },
  {
    /** Counts a failure. Returns `WITHIN_BUDGET`, or `too_many_failures` with the retry delay. */
    failed: read<FailedAttempt, typeof WITHIN_BUDGET>(),
    /** Internal: `failed` escalates to this unless the address is already blocked. */
    count: write<FailedAttempt, typeof WITHIN_BUDGET>(),
  },
);
