/** Evaluates an action whose facts an older device did not send. */

import { HALOD_OUTDATED, HALOD_OUTDATED_MESSAGE } from '#coding-agents/hooks/older-devices.js';
import { RESULTS, resultOf } from '#coding-agents/hooks/requests.js';
import type { Policy } from '#policy/policy.js';
import { CONFIRMATION_REQUIRED } from '#policy/request/request.js';
import type { NormalizedDecide } from '../contract.js';
import type { Final, Held } from '../evaluation.js';
import { isExceptionReason } from '../exceptions.js';

interface Evaluated {
  readonly input: NormalizedDecide;
  readonly verdict: Final | Held;
}

/** The result of the best reading, unless the worst is stricter. Then the user decides. */
export function eitherReading(best: Evaluated, worst: Evaluated): Evaluated {
  const isExcepted = worst.verdict.reasons.some(isExceptionReason);
  if (isExcepted && rank(worst.verdict) === rank(best.verdict)) return worst;
  if (rank(worst.verdict) <= rank(best.verdict)) return best;
  // A user's confirmation must never replace an approval.
  if ('policy' in worst.verdict || 'policy' in best.verdict) return worst;
  const rules = worst.verdict.reasons.filter((reason) => reason !== CONFIRMATION_REQUIRED);
  const reasons = [CONFIRMATION_REQUIRED, HALOD_OUTDATED, ...rules];
  return { input: worst.input, verdict: { decision: 'deny', reasons } };
}

/** The policy's `@message`, after the cause if the device is too old. */
export function messageFor(
  policy: Policy | undefined,
  reasons: readonly string[],
): string | undefined {
  const message = policy?.messageOf(reasons);
  if (!reasons.includes(HALOD_OUTDATED)) return message;
  return [HALOD_OUTDATED_MESSAGE, message].filter(Boolean).join(' ');
}

function rank(verdict: Final | Held): number {
  return RESULTS.indexOf('policy' in verdict ? 'needs_approval' : resultOf(verdict, true));
}
