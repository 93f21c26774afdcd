import { httpProblems } from '../problems/problems.js';

/** The errors that any forward-auth route can return, whatever the credential. */
export const SERVER_PROBLEMS = [
  httpProblems.store_unavailable,
  httpProblems.outcome_unknown,
  httpProblems.overloaded,
  httpProblems.deadline_exceeded,
  httpProblems.actor_restarted,
  httpProblems.stale,
  httpProblems.policy_awaited,
  httpProblems.internal_error,
] as const;
