/**
 * Finds the budget that a request names, and normalizes its subject: the user, team or key whose
 * usage is counted. `Ann` and `ann` must not get separate budgets.
 */
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import type { BudgetSubject } from './contract.js';
import { budgetProblems } from './problems.js';
import type { Budget } from './settings.js';

export type KnownBudgets = ReadonlyMap<string, Budget>;

/** Normalizes a subject for its budget. Whitespace is always trimmed, as it is in URL paths. */
export function canonicalSubject({ subjects }: Budget, subject: string): string {
  return subjects === 'user' ? canonicalUser(subject) : subject.trim();
}

/**
 * The spellings under which a hold may have charged the subject. The budget may have gained or lost
 * `subjects: user` since the hold was created.
 */
export function chargedSubjects(
  known: KnownBudgets,
  { budget: name, subject }: BudgetSubject,
): readonly string[] {
  const budget = known.get(name);
  const now = budget === undefined ? canonicalUser(subject) : canonicalSubject(budget, subject);
  const plain = subject.trim();
  return now === plain ? [plain] : [plain, now];
}

/** Looks up the budget and normalizes the subject. Throws `budget_unknown`. */
export function resolveSubject(
  known: KnownBudgets,
  { budget: name, subject }: BudgetSubject,
): { readonly budget: Budget; readonly subject: string } {
  const budget = known.get(name);
  if (budget === undefined)
    throw problemError(
      budgetProblems.budget_unknown,
      `The active policy defines no budget ${name}.`,
    );
  return { budget, subject: canonicalSubject(budget, subject) };
}
