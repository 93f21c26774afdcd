/**
 * Applies exceptions: temporary grants that exempt one user from one policy rule. If a rule stops a
 * request and its user has an exception, Cedar evaluates the request again without that rule's
 * effect.
 */

import type { Policy } from '#policy/policy.js';
import type { Verdict } from '#policy/verdict.js';
import { EXCEPTIONS_PATH } from '../requests/exception-kind.js';
import type { AccessRequest } from '../requests/record.js';
import { allowsException, requestsFile } from '../requests/settings.js';

export function usesException({ exceptions = [] }: Verdict): boolean {
  return exceptions.length > 0;
}

/**
 * Returns the verdict with the exceptions applied. It uses only those that the request needs, and
 * names them. A rule can hide another, as an approval hides a confirmation, so this repeats until
 * none applies.
 */
export function withExceptions(
  first: Verdict,
  exceptions: readonly AccessRequest[],
  evaluate: (excepted: readonly string[]) => Verdict,
): Verdict {
  const used = new Map<string, string>();
  let verdict = first;
  while (verdict.result !== 'allow') {
    const { rules } = verdict;
    const needed = exceptions.filter(({ item }) => rules.includes(item) && !used.has(item));
    if (needed.length === 0) break;
    for (const { item, id } of needed) used.set(item, id);
    verdict = evaluate([...used.keys()].sort());
  }
  if (used.size === 0) return first;
  return { exceptions: [...used].map(([rule, request]) => ({ rule, request })), ...verdict };
}

/**
 * Returns the rule to offer an exception for: the first that stopped the call, if all allow one.
 */
export function exceptableRule(policy: Policy, { rules }: Verdict): string | undefined {
  const { offers } = policy.settings(requestsFile);
  return rules.every((rule) => allowsException(offers, rule)) ? rules[0] : undefined;
}

/**
 * Adds the link for an exception to the message, which every release of `halod` and gateways shows.
 */
export function messageWithLink(message: string | undefined, rule: string, origin: string): string {
  const link = `${origin}${EXCEPTIONS_PATH}?rule=${rule}`;
  return `${message ?? ''} The user can open ${link} to request an exception.`.trim();
}
