/** Evaluates a hook call under the active and the proposed policy. It can change nothing. */

import type { Difference } from '#actors/calls/trial-counts.js';
import { Evaluation } from '#actors/decisions/evaluation.js';
import { type EvaluatedAction, evaluateActions } from '#actors/decisions/hooks/evaluation.js';
import type { DecidedCall } from '#actors/decisions/trials.js';
import { rulesOf } from '#client/calls/call-rules.js';
import { RESULTS, strictest } from '#coding-agents/hooks/requests.js';
import type { Policy } from '#policy/policy.js';

/**
 * Undefined if the results are equal. Both are those of enforce mode, before any confirmation,
 * approval or mandate. The active policy is evaluated again, from its cache, so that a kill or a
 * grant since the decision does not look like the trial's effect.
 */
export function compare(
  { input, hook, atMs, state }: DecidedCall,
  active: Policy,
  proposed: Policy,
): Difference | undefined {
  if (!hook.isPersonal) return undefined;
  const actionsUnder = (policy: Policy): EvaluatedAction[] => {
    const evaluation = new Evaluation(state, policy, atMs);
    return evaluateActions({ sent: input.request, ...input }, hook, { policy, evaluation });
  };
  const before = actionsUnder(active);
  const after = actionsUnder(proposed);
  const from = strictest(before);
  const to = strictest(after);
  if (from.result === to.result) return undefined;
  const isStricter = rank(to) > rank(from);
  const reasons = (isStricter ? after : before).flatMap((action, at) => {
    if (rank(action) <= Math.min(rank(from), rank(to))) return [];
    // Without a permit, the cause is the one that the other policy has.
    const other = (isStricter ? before : after)[at];
    const lacksPermit = action.verdict.reasons[0] === 'no_policy_permits';
    return (lacksPermit && other ? other : action).verdict.reasons;
  });
  return {
    direction: isStricter ? 'stricter' : 'looser',
    rules: rulesOf(reasons) ?? [],
    result: from.result,
    proposed: to.result,
  };
}

function rank({ result }: EvaluatedAction): number {
  return RESULTS.indexOf(result);
}
