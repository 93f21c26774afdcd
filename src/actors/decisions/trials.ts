/**
 * The interface through which the decisions actor hands calls to a trial. A trial evaluates a
 * proposed policy on real calls, and counts what it would change without enforcing it.
 */
import type { Policy } from '#policy/policy.js';
import type { TrialSummary } from '#policy/trial.js';
import type { Decide } from './contract.js';
import type { DecisionsState } from './state.js';

/** A call whose decision is committed, or that a budget hold is about to commit. */
export interface DecidedCall {
  readonly input: Decide;
  readonly ref: string;
  readonly atMs: number;
  readonly state: DecisionsState;
}

/** The running trials of one replica. No method throws or rejects. */
export interface Trials {
  /** The current trial, or undefined if no file is on trial. */
  readonly summary: TrialSummary | undefined;
  readonly wantsCalls: boolean;
  /** Looks for changed files. The caller need not wait for it. */
  poll(active: Policy | undefined): Promise<void>;
  /** Queues calls for the trial, without evaluating them. */
  add(decided: readonly DecidedCall[]): void;
  /** Stores the latest counts. */
  flush(): Promise<void>;
}
