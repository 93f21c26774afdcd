/**
 * What routes need to give a key a limit of its own. The limit is stored as the key’s override in a
 * budget with `per: key`.
 */
import { httpProblems } from '#http/problems/problems.js';
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { roundedText } from '#runtime/text/dollars.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import { type BudgetInfo, budgets, type LimitWriter } from '../budgets/contract.js';
import { budgetOfKey } from '../budgets/key-subjects.js';
import { apiKeys } from './contract.js';
import { apiKeyProblems } from './problems.js';
import { INITIAL_LIMIT_REASON, type keyBudget } from './schemas.js';

const KEY_ID = /^key_[\da-f-]{36}$/;

/** A limit that was checked before its key is created. */
export interface CheckedLimit {
  readonly budget: string;
  readonly limit: number;
  readonly onlyLowers: boolean;
}

export async function findKeyBudget(ask: Ask): Promise<BudgetInfo | undefined> {
  return budgetOfKey(await ask(budgets).list());
}

/**
 * Checks that the caller may give a new key this limit. Rejects with `api_key_budget_missing` or
 * `role_missing`.
 */
export async function checkedLimit(
  ask: Ask,
  limit: number,
  isAdmin: boolean,
): Promise<CheckedLimit> {
  const budget = await findKeyBudget(ask);
  if (budget === undefined) {
    const detail =
      'An administrator must first create a budget in dollars for each API key, under Budgets ' +
      'in the console. A key without a limit needs no such budget.';
    throw problemError(apiKeyProblems.api_key_budget_missing, detail);
  }
  if (!isAdmin && limit > budget.limit) {
    const most = roundedText(budget.limit, budget.unit);
    const detail = `Only an administrator can give a key a limit above ${most}.`;
    throw problemError(httpProblems.role_missing, detail);
  }
  return { budget: budget.name, limit, onlyLowers: !isAdmin };
}

/**
 * Stores a new key’s limit. Call it before the secret is revealed, so that the key never works
 * without its limit.
 */
export async function applyLimit(
  ask: Ask,
  id: string,
  limit: CheckedLimit,
  by: ByAdmin['by'],
): Promise<void> {
  const reason = INITIAL_LIMIT_REASON;
  await ask(apiKeys).setLimit({ subject: id, reason, by, isInitial: true, ...limit });
}

/** The actor that changes this subject's limits. */
export function limitWriterOf(ask: Ask, subject: string): LimitWriter {
  return KEY_ID.test(subject.trim()) ? ask(apiKeys) : ask(budgets);
}

export async function standingIn(
  ask: Ask,
  { name, period }: BudgetInfo,
  id: string,
): Promise<Info<typeof keyBudget>> {
  const { limit, used } = await ask(budgets).explain({ budget: name, subject: id });
  return { name, period, limit, used };
}
