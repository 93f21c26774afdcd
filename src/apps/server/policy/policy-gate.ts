/**
 * The error with which a route fails until the server has loaded its policy. Without it, a handler
 * would see every settings file as absent, and report that there are no hooks, teams or limits.
 */
import { budgetProblems } from '#actors/budgets/problems.js';
import { requestProblems } from '#actors/requests/problems.js';
import { httpProblems } from '#http/problems/problems.js';
import type { Route } from '#http/routes/route.js';
import type { Problem } from '#runtime/problem.js';

/** The routes of budgets and requests have documented codes of their own for this. */
const OWN_PROBLEMS = [budgetProblems.budgets_awaited, requestProblems.requests_awaited];

/** Undefined for a route that works without the policy. */
export function awaitedProblemOf({ worksWithoutPolicy, problems }: Route): Problem | undefined {
  if (worksWithoutPolicy) return undefined;
  return OWN_PROBLEMS.find((own) => problems.includes(own)) ?? httpProblems.policy_awaited;
}
