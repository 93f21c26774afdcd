/**
 * The calls of the shadow-budget actor, which caps what `halo-shadow` spends on repeating real
 * calls with a candidate model to compare the two. Amounts are in microusd.
 */
import type { KeyPage } from '#http/routes/paging.js';
import { actor, read, write } from '#runtime/actors/contract.js';

export const NOT_TAKEN = [
  'not_sampled',
  'not_shadowable',
  'killed',
  'budget',
  'rate_limited',
] as const;
export type NotTaken = (typeof NOT_TAKEN)[number];

/** A candidate call with its maximum cost, or the reason for skipping it. */
export type WantedCall =
  | { readonly candidate: string; readonly pair: string; readonly amount: number }
  | { readonly candidate: string; readonly reason: NotTaken };

/** The calls of one job. Each is reserved independently. */
export interface Reserve {
  /** Idempotency key, chosen by the caller. */
  readonly job: string;
  readonly calls: readonly WantedCall[];
}

export interface JobPair {
  readonly candidate: string;
  /** The pair’s ID. A skipped call has a `reason` instead. */
  readonly pair?: string;
  readonly reserved?: number;
  readonly reason?: NotTaken;
}

/** A finished call and the result to store. */
export interface Settle {
  readonly pair: string;
  /** The actual cost. */
  readonly charged: number;
  /** The result to store, if any. */
  readonly kept?: KeptPair;
}

/** A stored pair. Both fields are JSON. */
export interface KeptPair {
  /** The values to compare. Contains no prompt or response text. */
  readonly summary: string;
  readonly text: string;
}

export interface ShadowBudgetStatus {
  readonly scope: string;
  readonly limit: number;
  /** The total charged, including `held`. */
  readonly used: number;
  /** The amount that is reserved but not settled: the call is in flight, or its worker died. */
  readonly held: number;
}

/** A pair without its text. */
export interface ListedPair {
  readonly id: string;
  /** Sort key that increases in settlement order. */
  readonly place: string;
  readonly summary: string;
}

export const shadowBudget = actor(
  'shadow-budget',
  { threadIndex: 0 },
  {
    /**
     * Reserves a job’s calls. Only the worker that generated a returned pair ID may make that
     * pair’s call.
     */
    reserve: write<Reserve, readonly JobPair[]>(),
    /**
     * Charges a call’s actual cost. It returns false, and changes nothing, if the pair was already
     * settled.
     */
    settle: write<Settle, boolean>(),
    standing: read<void, ShadowBudgetStatus>(),
    /** Lists the stored pairs in the order of their settlement. */
    pairs: read<KeyPage, readonly ListedPair[]>(),
  },
);
