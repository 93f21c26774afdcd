/** Applies users' exceptions to rules. Cedar evaluates the request again without their effect. */

import type { Policy } from '#policy/policy.js';
import type { Verdict } from '#policy/verdict.js';
import { EXCEPTIONS_PATH } from '../requests/exception-kind.js';
import type { AccessRequest } from '../requests/record.js';
import { allowsException, requestsFile } from '../requests/settings.js';

export function usesException({ exceptions = [] }: Verdict): boolean {
  return exceptions.length > 0;
}

/**
 * Uses only the exceptions that the request needs, and names them in the verdict. A rule can hide
 * another, as an approval hides a confirmation, so this repeats until none applies.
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

/** The first rule that stopped a call, unless one of the others would stop it regardless. */
export function exceptableRule(policy: Policy, { rules }: Verdict): string | undefined {
  const { offers } = policy.settings(requestsFile);
  return rules.every((rule) => allowsException(offers, rule)) ? rules[0] : undefined;
}

/** The link is part of the message, which every release of `halod` and of a gateway shows. */
export function messageWithLink(message: string | undefined, rule: string, origin: string): string {
  const link = `${origin}${EXCEPTIONS_PATH}?rule=${rule}`;
  return `${message ?? ''} The user can open ${link} to request an exception.`.trim();
}
