/** Applies users' exceptions to rules. Cedar evaluates the request again without their effect. */
import { rulesOf } from '#client/calls/call-rules.js';
import type { PolicyVerdict } from '#policy/alias-rules.js';
import type { Policy } from '#policy/policy.js';
import { EXCEPTIONS_PATH } from '../requests/exception-kind.js';
import type { AccessRequest } from '../requests/record.js';
import { allowsException, requestsFile } from '../requests/settings.js';

/** Starts the reason `exception:RULE:REQUEST`. No rule's ID contains a colon. */
const REASON_PREFIX = 'exception:';

export function isExceptionReason(reason: string): boolean {
  return reason.startsWith(REASON_PREFIX);
}

/**
 * Uses only the exceptions that the request needs, and adds them to the reasons. A rule can hide
 * another, as an approval hides a confirmation, so this repeats until none applies.
 */
export function withExceptions(
  first: PolicyVerdict,
  exceptions: readonly AccessRequest[],
  evaluate: (excepted: readonly string[]) => PolicyVerdict,
): PolicyVerdict {
  const used = new Map<string, string>();
  let verdict = first;
  while (verdict.decision !== 'allow') {
    const { reasons } = verdict;
    const needed = exceptions.filter(({ item }) => reasons.includes(item) && !used.has(item));
    if (needed.length === 0) break;
    for (const { item, id } of needed) used.set(item, `${REASON_PREFIX}${item}:${id}`);
    verdict = evaluate([...used.keys()].sort());
  }
  if (used.size === 0) return first;
  return { decision: verdict.decision, reasons: [...verdict.reasons, ...used.values()] };
}

/** The first rule that stopped a call, unless one of the others would stop it regardless. */
export function exceptableRule(policy: Policy, reasons: readonly string[]): string | undefined {
  const { offers } = policy.settings(requestsFile);
  if (offers.length === 0) return undefined;
  const rules = rulesOf(reasons) ?? [];
  const isListed = (rule: string) => reasons.includes(rule) && allowsException(offers, rule);
  return rules.every(isListed) ? rules[0] : undefined;
}

/** The link is part of the message, which every release of `halod` and of a gateway shows. */
export function messageWithLink(message: string | undefined, rule: string, origin: string): string {
  const link = `${origin}${EXCEPTIONS_PATH}?rule=${rule}`;
  return `${message ?? ''} The user can open ${link} to request an exception.`.trim();
}
