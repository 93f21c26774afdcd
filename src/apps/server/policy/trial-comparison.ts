/** Evaluates a hook call under the active and the proposed policy. It can change nothing. */

import type { Difference } from '#actors/calls/trial-counts.js';
import { Evaluation, normalizeCall } from '#actors/decisions/evaluation.js';
import { evaluateActions } from '#actors/decisions/hooks/evaluation.js';
import type { DecidedCall } from '#actors/decisions/trials.js';
import { rulesOf } from '#client/calls/call-rules.js';
import type { Policy } from '#policy/policy.js';
import { reported, strictest, strictness, type Verdict } from '#policy/verdict.js';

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
  const actionsUnder = (policy: Policy): Verdict[] =>
    evaluateActions(normalizeCall(input, policy), new Evaluation(state, policy, atMs), hook).map(
      ({ verdict }) => verdict,
    );
  const before = actionsUnder(active);
  const after = actionsUnder(proposed);
  const from = strictest(before);
  const to = strictest(after);
  if (from.result === to.result) return undefined;
  const isStricter = strictness(to) > strictness(from);
  const causes = (isStricter ? after : before).flatMap((action, at) => {
    if (strictness(action) <= Math.min(strictness(from), strictness(to))) return [];
    // Without a permit, the cause is the one that the other policy has.
    const other = (isStricter ? before : after)[at];
    return action.cause?.code === 'no_policy_permits' && other ? other : action;
  });
  return {
    direction: isStricter ? 'stricter' : 'looser',
    rules: rulesOf(causes.flatMap((one) => reported(one).reasons)) ?? [],
    result: from.result,
    proposed: to.result,
  };
}
