/**
 * Selects the budgets that a model call is charged to, by their units and model patterns, and the
 * amount to hold (reserve) on each. The server uses this for each call that it admits, and gateways
 * during an outage. A budget's subject is whom it is charged to, such as the caller's user or team.
 */

import { isSameModel, mostSpecific, parseModelName } from '../../policy/names/aliases.js';
import type { FullBudget, HoldItem } from '../budgets/hold-types.js';
import type { CallCost, CallerBudget } from './admission-types.js';

const PERSONAL = new Set<CallerBudget['per']>(['user', 'team', 'agent', 'device']);

export interface HoldPlan {
  readonly items: readonly HoldItem[];
  /** Why the call must be rejected: the caller lacks a budget's subject, such as a team. */
  readonly lacking?: string;
}

export function planHold(budgets: readonly CallerBudget[], cost: CallCost): HoldPlan {
  const { model, aliases = [], amounts } = cost;
  const charged = budgets.filter(({ unit }) => amounts[unit] !== undefined);
  const names = charged.some(({ models }) => models) ? mostSpecific([model, ...aliases]) : [];
  // `exact` are the budgets for the model's own name. `covering` adds those for its other names.
  const exact = charged.filter(({ models }) => models?.some((one) => matches(one, model)) ?? true);
  const covering = charged.filter(
    (budget) =>
      exact.includes(budget) ||
      budget.models?.some((one) => names.some((name) => coversModel(one, name))),
  );
  const items = covering.flatMap(({ name: budget, subject, unit }) =>
    subject === undefined ? [] : { budget, subject, amount: amounts[unit] ?? 0, unit },
  );
  // A budget on another name must not admit a caller that the model's own budgets reject.
  const lacking = lackingSubject(exact) ?? lackingSubject(covering);
  if (lacking === undefined) return { items };
  const { name, per } = lacking;
  return { items, lacking: `The budget ${name} is charged per ${per}, and this caller has none.` };
}

/**
 * Returns a budget that requires a subject which the caller lacks: one that the gateway lists, or a
 * personal money budget if the caller has a subject in none of those.
 */
function lackingSubject(budgets: readonly CallerBudget[]): CallerBudget | undefined {
  const money = budgets.filter(({ unit, per }) => unit === 'microusd' && PERSONAL.has(per));
  return (
    budgets.find(({ listed, subject }) => listed && subject === undefined) ??
    (money.some(({ subject }) => subject !== undefined) ? undefined : money[0])
  );
}

/** Whether an entry of a budget's `models` matches any name of the model. */
export function coversModel(pattern: string, name: string): boolean {
  if (!pattern.includes('*')) return isSameModel(pattern, name);
  // `claude-haiku-4-5-*` matches the dated names of `claude-haiku-4-5`.
  const stem = /^(.+)[-@](?:20[\d-]*)?\*$/.exec(pattern)?.[1];
  if (matches(pattern, name) || (stem !== undefined && isSameModel(stem, name))) return true;
  const { key, snapshot } = parseModelName(name);
  const plain = parseModelName(pattern).key;
  // `anthropic.*` selects a cloud's IDs, not every model.
  if (plain.startsWith('*') && !pattern.startsWith('*')) return false;
  return matches(plain, key) || (snapshot !== undefined && matches(plain, `${key}-${snapshot}`));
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

/** Returns whether the name matches a pattern in which `*` stands for any text. */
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
