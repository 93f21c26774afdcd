/** What a change of a budget does besides changing callers' limits, which `limit-changes.ts` finds. */
import { definitionOf, isSameCount } from '#actors/budgets/periods.js';
import type { KnownBudgets } from '#actors/budgets/subjects.js';
import type { BudgetChange } from '#actors/edits/contract.js';
import type { RouteContext } from '#http/routes/route.js';
import { unmatchedModels } from './unmatched-models.js';

export async function budgetConsequences(
  { ask, clock }: Pick<RouteContext, 'ask' | 'clock'>,
  { name }: BudgetChange,
  before: KnownBudgets,
  after: KnownBudgets,
): Promise<string[]> {
  const old = before.get(name);
  const next = after.get(name);
  if (next === undefined)
    return ['It no longer limits any call. A gateway that lists it in gateway.yaml will fail.'];
  const found: string[] = [];
  if (old === undefined) {
    found.push('It counts from now on.');
    if (next.per === undefined) found.push('Without per, only a gateway that lists it applies it.');
  } else if (old.per !== next.per || !isSameCount(definitionOf(old), next, clock.wallMs())) {
    found.push('Its counters start again from zero.');
  }
  if (next.models !== undefined && next.models.join() !== old?.models?.join()) {
    found.push(...(await unmatchedModels(ask, next.models)));
  }
  return found;
}
