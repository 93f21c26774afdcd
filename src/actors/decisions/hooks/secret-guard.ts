/**
 * The server's part of the guard for hidden secrets. The hook itself denies a call that contains a
 * placeholder. This part requires a confirmation for calls that could lose a secret without one:
 * - The hook reports that a call drops a secret that it has found in a file.
 * - A call replaces or deletes a whole file that the policy does not let the model read unasked,
 *   and the hook has not found that to be safe. This covers hooks that cannot read files, and
 *   values that are not recognized.
 * - A call opens a shell, into which its agent can then type without running the hook.
 *
 * It needs no rule of its own, because secrets are hidden under any policy.
 */
import type { CanonicalRequest } from '#policy/request/request.js';
import type { Verdict } from '#policy/verdict.js';
import type { Evaluated } from '../evaluation.js';
import { usesException } from '../exceptions.js';
import type { HookCall, SecretRisk } from './contract.js';
import { SECRET_VERDICTS } from './secret-verdicts.js';

/**
 * Returns the first action that needs this confirmation, with that verdict, or `'unknown'` if the
 * result depends on `hasHiddenSecret`, which the call lacks. With `isStrict`, only a deletion
 * depends on it: the other risks then count in every session.
 */
export function guardedAction(
  { risks = [], hasHiddenSecret }: Pick<HookCall, 'risks' | 'hasHiddenSecret'>,
  isStrict: boolean,
  evaluate: (request: CanonicalRequest) => Evaluated,
): Evaluated | 'unknown' | undefined {
  for (const risk of risks) {
    const { kind, request, read } = risk;
    const applies = (isStrict && kind !== 'deletion') || hasHiddenSecret;
    if (applies === false || (read && !isRestricted(evaluate(read).verdict))) continue;
    return applies ? { ...evaluate(request), verdict: verdictOf(risk) } : 'unknown';
  }
  return undefined;
}

/**
 * Adds the guard's warning to an action for which a rule asks too. Only one verdict is shown, and
 * the user must learn both reasons. No exception is offered then, because none lifts the guard.
 */
export function withWarning(action: Evaluated, guard: Verdict): Evaluated {
  const { verdict } = action;
  if (verdict.result !== 'confirm' && verdict.result !== 'needs_approval') return action;
  const message = [guard.message, verdict.message].filter(Boolean).join(' ');
  // The rules of an approval select its approvers, so the guard is not among them.
  const rules = verdict.result === 'confirm' ? [...verdict.rules, ...guard.rules] : verdict.rules;
  return { ...action, verdict: { ...verdict, rules, message } };
}

function verdictOf({ kind, read }: SecretRisk): Verdict {
  if (kind === 'openShell') return SECRET_VERDICTS.openShell;
  return SECRET_VERDICTS[read === undefined ? 'byContent' : 'byName'][kind];
}

/** Whether a rule restricts the request, even if its user has an exception to that rule. */
function isRestricted(verdict: Verdict): boolean {
  return usesException(verdict) || (verdict.result !== 'allow' && verdict.cause === undefined);
}
