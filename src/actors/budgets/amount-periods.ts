/**
 * Notes the period for which each amount of `budgets.yaml` was written. A hand edit can change the
 * period and forget an amount, and the file alone does not show that. The noted amounts also show
 * which limits an edit has lowered.
 */

import { fromJson } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { amountsOf, isSameLength } from './amounts.js';
import type { Budget } from './settings.js';

type TeamInBudget = { readonly budget: string; readonly subject: string };
type KnownBudgets = ReadonlyMap<string, Budget>;

export const AMOUNT_PERIODS: DocumentKey = { kind: 'budget-amount-periods', id: '' };

/** An amount that still stands after this long is taken to be intended. */
const UNCONVERTED_REPORTED_MS = 7 * DAY_MS;

interface NotedAmount {
  readonly budget: string;
  readonly label: string;
  readonly amount: number;
  /** The period for which the amount was written. */
  readonly period: string;
  /** When the budget got a period of another length. */
  readonly changedAtMs?: number;
  /** That other period. */
  readonly changedTo?: string;
}

export type UnconvertedAmount = Required<NotedAmount>;

function amountsIn(body: string | undefined): NotedAmount[] {
  return body === undefined ? [] : fromJson<NotedAmount[]>(body);
}

/** The document for these budgets, given the stored one. */
export function notedAmounts(body: string | undefined, known: KnownBudgets, nowMs: number): string {
  const keyOf = (one: NotedAmount): string => JSON.stringify([one.budget, one.label, one.amount]);
  const earlier = new Map(amountsIn(body).map((one) => [keyOf(one), one]));
  const noted = [...known.values()].flatMap((budget) =>
    amountsOf(budget).map(({ label, amount }) => {
      const current = { budget: budget.name, label, amount, period: budget.period };
      const before = earlier.get(keyOf(current));
      if (before === undefined || amount === 0) return current;
      const { changedAtMs = nowMs, changedTo = before.period } = before;
      const isAccepted = nowMs - changedAtMs > UNCONVERTED_REPORTED_MS;
      const period = isAccepted ? changedTo : before.period;
      if (isSameLength(period, budget.period)) return current;
      const isNew = changedTo !== budget.period;
      return {
        ...current,
        period,
        changedAtMs: isNew ? nowMs : changedAtMs,
        changedTo: budget.period,
      };
    }),
  );
  return JSON.stringify(noted);
}

/**
 * The teams whose own entry in a budget with `per: team` is new or lower than the noted one. An
 * earlier, higher override would hide that amount.
 */
export function loweredTeams(body: string | undefined, known: KnownBudgets): TeamInBudget[] {
  const earlier = amountsIn(body);
  return [...known.values()].flatMap((budget) => {
    const noted = earlier.filter((one) => one.budget === budget.name);
    if (budget.per !== 'team' || noted.length === 0) return [];
    const byLabel = new Map(noted.map((one) => [one.label, one]));
    return amountsOf(budget).flatMap(({ team, label, amount }) => {
      const before = byLabel.get(label);
      const isLowered =
        before === undefined ||
        (amount < before.amount && isSameLength(before.changedTo ?? before.period, budget.period));
      return team !== undefined && isLowered ? { budget: budget.name, subject: team } : [];
    });
  });
}

export class AmountPeriods {
  private compared: KnownBudgets | undefined;

  constructor(private readonly store: Pick<Store, 'documents'>) {}

  /**
   * Returns null if these budgets' amounts are all noted. Otherwise it returns the teams whose
   * limits they lower, which may be none. It reads the document only until the two agree.
   */
  async unnoted(known: KnownBudgets): Promise<TeamInBudget[] | null> {
    if (known === this.compared) return null;
    const body = await this.read();
    // The time affects only what is noted about a change, and not whether there is one.
    if (notedAmounts(body, known, 0) !== (body ?? '[]')) return loweredTeams(body, known);
    this.compared = known;
    return null;
  }

  async unconverted(known: KnownBudgets, nowMs: number): Promise<UnconvertedAmount[]> {
    const all = amountsIn(notedAmounts(await this.read(), known, nowMs));
    return all.filter((one): one is UnconvertedAmount => one.changedAtMs !== undefined);
  }

  private async read(): Promise<string | undefined> {
    return (await this.store.documents([AMOUNT_PERIODS]))[0]?.body;
  }
}
