/** The errors that a route can return because it calls an actor. */
import type { Fencing } from '#client/repeats/versioned-writes.js';
import type { Problem } from '#runtime/problem.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import { httpProblems } from '../problems/problems.js';

export const ACTOR_CALL_PROBLEMS: readonly Problem[] = [
  httpProblems.overloaded,
  httpProblems.deadline_exceeded,
  httpProblems.actor_restarted,
  httpProblems.store_unavailable,
];
const MUTATING: readonly Problem[] = [
  httpProblems.outcome_unknown,
  idempotencyProblems.idempotency_mismatch,
  idempotencyProblems.idempotency_in_progress,
];

export const PROBLEMS_BY_CALL_KIND = {
  nothing: [],
  read: ACTOR_CALL_PROBLEMS,
  mutation: [...ACTOR_CALL_PROBLEMS, ...MUTATING],
};

interface Fenced {
  readonly fencing?: Fencing | undefined;
  readonly versionedAs?: string | undefined;
}

/** Whether the route can reject a write that is out of order. */
export function mayGrant({ fencing }: Fenced): boolean {
  return fencing === 'grant' || fencing === 'mixed';
}

/** Whether the route can reject a write whose caller saw an outdated version. */
export function checksVersion(route: Fenced): boolean {
  return route.versionedAs !== undefined && mayGrant(route);
}
