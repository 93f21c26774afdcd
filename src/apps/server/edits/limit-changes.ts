/**
 * Previews a change of teams or budgets as the difference between what each known caller may use
 * before and after it. Callers with the same change form one group.
 */

import {
  type BudgetSubject,
  budgets,
  type EffectiveLimits,
  type ReadLimits,
} from '#actors/budgets/contract.js';
import { catalogs } from '#actors/catalog/contract.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Change, callerChanges, MARKS } from './caller-changes.js';
import { knownCallers } from './known-callers.js';
import { ModelComparison } from './model-changes.js';

export type LimitSettings = NonNullable<ReadLimits['under']>;

/** Callers per call of the budgets actor, which admits model calls between two of them. */
const PAGE = 250;

export interface LimitChange extends Change {
  readonly callers: string[];
  /** The teams that will pay for them. Undefined stands for callers without a team. */
  readonly teams: Set<string | undefined>;
}

/**
 * Returns the groups: marked changes first, and then the largest. `ending` are the overrides that
 * the change ends.
 */
export async function limitChanges(
  ask: Ask,
  before: LimitSettings,
  after: LimitSettings,
  ending: readonly BudgetSubject[] = [],
): Promise<LimitChange[]> {
  const known = await knownCallers(ask, [before, after]);
  const models = new ModelComparison(await ask(catalogs).list(), before.budgets, after.budgets);
  const groups = new Map<string, LimitChange>();
  for (let from = 0; from < known.length; from += PAGE) {
    const page = known.slice(from, from + PAGE);
    const callers = page.map(({ caller }) => caller);
    const olds = await ask(budgets).limitsOf({ callers, under: before });
    const nexts = await ask(budgets).limitsOf({ callers, under: after, ending });
    for (const [at, { label, caller }] of page.entries()) {
      const old = olds[at] as EffectiveLimits;
      const next = nexts[at] as EffectiveLimits;
      for (const change of [...callerChanges(old, next), ...models.changesOf(caller, old, next)]) {
        const key = `${change.isPrivate} ${change.text} ${change.cell}`;
        const group = groups.getOrInsertComputed(key, () => ({
          ...change,
          callers: [],
          teams: new Set(),
        }));
        group.callers.push(label);
        group.teams.add(next.payingTeam);
      }
    }
  }
  const rank = ({ mark }: Change): number => (mark ? MARKS.indexOf(mark) : MARKS.length);
  return [...groups.values()].sort(
    (one, other) => rank(one) - rank(other) || other.callers.length - one.callers.length,
  );
}
