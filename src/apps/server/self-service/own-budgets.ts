/** The budgets that charge a user or a team, in the form of `/me/budgets`. */
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type BudgetLimits, budgetLimitsOf } from '../limits/caller-limits.js';
import type { ownBudget } from './schemas.js';

export type OwnBudget = Info<typeof ownBudget>;

/**
 * Whose budgets to list. Without `device` or `agent`, all of the user's devices or agents count.
 */
export interface Spender {
  readonly user: string;
  readonly device?: string;
  readonly agent?: string;
}

export async function ownBudgets(ask: Ask, spender: Spender): Promise<OwnBudget[]> {
  return budgetsIn(await budgetLimitsOf(ask, spender));
}

/** The rows of the table of limits that certainly count one subject's usage. */
export function budgetsIn(found: BudgetLimits): OwnBudget[] {
  return found.limits.budgets.flatMap((row) => {
    const { name, subject, limit, used, held = 0, resetAtMs } = row;
    const budget = found.defined.find((one) => one.name === name);
    if (budget === undefined || subject === undefined) return [];
    if (budget.per === undefined && budget.subjects !== 'user') return [];
    const remaining = Math.max(0, limit - used);
    const reset = resetAtMs === undefined ? {} : { resetAtMs };
    return { budget, subject, limit, used, held, remaining, ...reset };
  });
}
