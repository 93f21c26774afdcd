/** A key's own limit, which is its override in a budget with `per: key`. */
import { httpProblems } from '#http/problems/problems.js';
import type { View } from '#http/schema/view.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { roundedText } from '#runtime/text/dollars.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import { type BudgetView, budgets } from '../budgets/contract.js';
import { apiKeyProblems } from './problems.js';
import type { keyBudget } from './schemas.js';

const EXAMPLE = '{name: keys, per: key, unit: microusd, period: month, limit: $500}';

/** A limit that was checked before its key is created. */
export interface KeyLimit {
  readonly budget: string;
  readonly limit: number;
  readonly onlyLowers: boolean;
}

export async function findKeyBudget(ask: Ask): Promise<BudgetView | undefined> {
  const all = await ask(budgets).list();
  return all.find(({ per, unit, models }) => per === 'key' && unit === 'microusd' && !models);
}

/** Rejects with `api_key_budget_missing` or `role_missing`. */
export async function checkedLimit(ask: Ask, limit: number, isAdmin: boolean): Promise<KeyLimit> {
  const budget = await findKeyBudget(ask);
  if (budget === undefined) {
    const detail = `An administrator must first add a budget to budgets.yaml, such as ${EXAMPLE}.`;
    throw problemError(apiKeyProblems.api_key_budget_missing, detail);
  }
  if (!isAdmin && limit > budget.limit) {
    const most = roundedText(budget.limit, budget.unit);
    const detail = `Only an administrator can give a key a limit above ${most}.`;
    throw problemError(httpProblems.role_missing, detail);
  }
  return { budget: budget.name, limit, onlyLowers: !isAdmin };
}

/** Call before the key's secret is revealed, so that it never works without its limit. */
export async function applyLimit(
  ask: Ask,
  id: string,
  limit: KeyLimit,
  by: ByAdmin['by'],
): Promise<void> {
  const reason = 'The limit with which the API key was created.';
  await ask(budgets).setLimit({ subject: id, reason, by, isInitial: true, ...limit });
}

export async function standingIn(
  ask: Ask,
  { name, period }: BudgetView,
  id: string,
): Promise<View<typeof keyBudget>> {
  const { limit, used } = await ask(budgets).explain({ budget: name, subject: id });
  return { name, period, limit, used };
}
