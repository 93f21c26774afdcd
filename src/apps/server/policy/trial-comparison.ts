/**
 * Evaluates one call under the active policy and under the proposed one, which includes the
 * `*.cedar.trial` files, and reports any difference. It changes nothing.
 */

import type { Difference } from '#actors/calls/rules/trial-counts.js';
import { Evaluation, normalizeCall } from '#actors/decisions/evaluation.js';
import { evaluateActions } from '#actors/decisions/hooks/evaluation.js';
import type { DecidedCall } from '#actors/decisions/trials.js';
import { resultOf } from '#coding-agents/hooks/requests.js';
import type { Policy } from '#policy/policy.js';
import { strictest, strictness, type Verdict } from '#policy/verdict.js';

export interface Comparison {
  /** The rules that determined the result of one of the call's actions, under either policy. */
  readonly matched: readonly string[];
  /** Undefined if the results are equal. */
  readonly difference: Difference | undefined;
}

/**
 * Compares the two results. Both results are those of enforce mode, before any confirmation,
 * approval or mandate. The active policy is evaluated again, from its cache, so that a kill or a
 * grant since the decision does not look like the trial's effect.
 */
export function compare(call: DecidedCall, active: Policy, proposed: Policy): Comparison {
  const { hook } = call.input;
  if (hook && 'device' in hook && !hook.isPersonal) return { matched: [], difference: undefined };
  const before = verdictsUnder(active, call);
  const after = verdictsUnder(proposed, call);
  const matched = [...new Set([...before, ...after].flatMap(rulesBehind))];
  return { matched, difference: differenceOf(before, after) };
}

function verdictsUnder(policy: Policy, { input, atMs, state }: DecidedCall): Verdict[] {
  const evaluation = new Evaluation(state, policy, atMs);
  const actions = evaluateActions(normalizeCall(input, policy), evaluation, input.hook);
  // Only a device's hook has a user who can confirm a call.
  const canConfirm = input.hook !== undefined && 'device' in input.hook;
  return actions.map(({ verdict }) => ({ ...verdict, result: resultOf(verdict, canConfirm) }));
}

function differenceOf(
  before: readonly Verdict[],
  after: readonly Verdict[],
): Difference | undefined {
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
    rules: [...new Set(causes.flatMap(rulesBehind))],
    result: from.result,
    proposed: to.result,
  };
}

/** A denial that no rule caused counts under its code, such as `request_invalid`. */
function rulesBehind({ rules, cause }: Verdict): readonly string[] {
  if (cause === undefined) return rules;
  return cause.code === 'rules_failed' ? cause.rules : [cause.code];
}
