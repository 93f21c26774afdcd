/** Which budgets a model call is charged to. The server and, in an outage, gateways apply this. */

import type { FullBudget, HoldItem } from '../budgets/hold-types.js';
import type { BudgetRule, CallCost, CallerBudget } from './admission-types.js';

const PERSONAL = new Set<BudgetRule['per']>(['user', 'team', 'agent', 'device']);

export interface HoldPlan {
  readonly items: readonly HoldItem[];
  /** Why the call must be rejected: the caller lacks a budget's subject, such as a team. */
  readonly lacking?: string;
}

export function planHold(budgets: readonly CallerBudget[], { model, amounts }: CallCost): HoldPlan {
  const covering = budgets.filter(
    ({ unit, models }) =>
      amounts[unit] !== undefined && (models?.some((one) => matches(one, model)) ?? true),
  );
  const items = covering.flatMap(({ name: budget, subject, unit }) =>
    subject === undefined ? [] : { budget, subject, amount: amounts[unit] ?? 0, unit },
  );
  const money = covering.filter(({ unit, per }) => unit === 'microusd' && PERSONAL.has(per));
  const lacking =
    covering.find(({ listed, subject }) => listed && subject === undefined) ??
    (money.some(({ subject }) => subject !== undefined) ? undefined : money[0]);
  if (lacking === undefined) return { items };
  const { name, per } = lacking;
  return { items, lacking: `The budget ${name} is charged per ${per}, and this caller has none.` };
}

/**
 * Whether a denied item would fit if running calls settled for less than they hold. Never true for
 * the unit `requests`, whose holds always settle in full.
 */
export function isBlockedByHolds(
  { limit, used, held = 0 }: Pick<FullBudget, 'limit' | 'used' | 'held'>,
  { amount, unit }: Pick<HoldItem, 'amount' | 'unit'>,
  isMetered: boolean,
): boolean {
  return unit !== 'requests' && used - held + (isMetered ? 1 : amount) <= limit;
}

/** `*` stands for any text. */
export function matches(pattern: string, name: string): boolean {
  const [first = '', ...parts] = pattern.split('*');
  const last = parts.pop();
  if (last === undefined) return name === first;
  let at = name.startsWith(first) ? first.length : -1;
  for (const part of parts) {
    const found = at < 0 ? -1 : name.indexOf(part, at);
    at = found < 0 ? -1 : found + part.length;
  }
  return at >= 0 && name.length - last.length >= at && name.endsWith(last);
}
