import { agents } from '#actors/agents/contract.js';
import { apiKeys } from '#actors/api-keys/contract.js';
import { budgets } from '#actors/budgets/contract.js';
import { budgetOfKey } from '#actors/budgets/key-subjects.js';
import { definitionOf, isSameCount } from '#actors/budgets/periods.js';
import { type Budget, budgetsFile, defaultLimit } from '#actors/budgets/settings.js';
import type { KnownBudgets } from '#actors/budgets/subjects.js';
import type { BudgetChange } from '#actors/edits/contract.js';
import type { RouteContext } from '#http/routes/route.js';
import { keyLabel } from '#identity/api-keys.js';
import type { Ask } from '#runtime/actors/contract.js';
import { roundedText } from '#runtime/text/dollars.js';
import { naming } from './known-users.js';
import { unmatchedModels } from './unmatched-models.js';

/** The subjects with the highest usage. */
const COMPARED_MAX = 1_000;
const PERSONAL: readonly Budget['per'][] = ['user', 'team', 'agent', 'device'];

export async function budgetConsequences(
  { ask, clock }: Pick<RouteContext, 'ask' | 'clock'>,
  { name }: BudgetChange,
  before: KnownBudgets,
  after: KnownBudgets,
): Promise<string[]> {
  const old = before.get(name);
  const next = after.get(name);
  const found: string[] = [];
  if (next === undefined) {
    found.push('It no longer limits any call. A gateway that lists it in gateway.yaml will fail.');
  } else if (old === undefined) {
    found.push(
      `It counts from now on, with a default limit of ${roundedText(next.limit, next.unit)}.`,
    );
    if (next.per === undefined) found.push('Without per, only a gateway that lists it applies it.');
  } else if (old.per !== next.per || !isSameCount(definitionOf(old), next, clock.wallMs())) {
    found.push('Its counters start again from zero.');
  } else {
    const over = await exhaustedBy(ask, next, clock.wallMs());
    found.push(...naming('Already at or over the new limit, and so denied', over));
  }
  if (next !== undefined) found.push(...naming('New limits of teams', newTeamLimits(old, next)));
  if (next?.models !== undefined && next.models.join() !== old?.models?.join()) {
    found.push(...naming('It counts and limits only calls to these models', next.models));
    found.push(...(await unmatchedModels(ask, next.models)));
  }
  if (budgetOfKey(before.values()) !== undefined && budgetOfKey(after.values()) === undefined) {
    const keys = (await ask(apiKeys).limited()).map(keyLabel);
    found.push(...naming('No budget will enforce the limits of these API keys', keys));
  }
  const needed = requiredSubjects(after);
  if (needed !== '' && needed !== requiredSubjects(before)) {
    found.push(`No budget per user covers all models, so a caller with no ${needed} is denied.`);
  }
  return found;
}

/** A team that loses its own limit gets the default, which can be much higher. */
function newTeamLimits(old: Budget | undefined, { teamLimits, limit, unit }: Budget): string[] {
  const teams = new Set([...(old?.teamLimits?.keys() ?? []), ...(teamLimits?.keys() ?? [])]);
  return [...teams]
    .filter((team) => old?.teamLimits?.get(team) !== teamLimits?.get(team))
    .map((team) => `${team} (${roundedText(teamLimits?.get(team) ?? limit, unit)})`);
}

/** The users whose paying team changes, each with the new one. */
type Payers = ReadonlyMap<string, string | undefined>;

export async function limitsWithPayers(
  { ask, clock, settings }: RouteContext,
  payers: Payers,
): Promise<string[]> {
  const found: string[] = [];
  for (const budget of settings.of(budgetsFile).values()) {
    if (payers.size === 0 || budget.per !== 'user' || !budget.teamLimits) continue;
    const over = await exhaustedBy(ask, budget, clock.wallMs(), payers);
    found.push(...naming(`Already at or over their new limit in ${budget.name}`, over));
  }
  return found;
}

/** With `payers`, only among those users. */
async function exhaustedBy(
  ask: Ask,
  budget: Budget,
  nowMs: number,
  payers?: Payers,
): Promise<string[]> {
  const { name, unit, teamLimits } = budget;
  // The file can be ahead of the active policy.
  if (!(await ask(budgets).list()).some((one) => one.name === name)) return [];
  const found: string[] = [];
  for (const one of await ask(budgets).ranked({ budget: name, limit: COMPARED_MAX })) {
    const { subject, label = subject, used, own } = one;
    if (used === 0 || (own !== null && !own.onlyLowers)) continue;
    if (payers?.has(subject) === false) continue;
    const [team] = teamLimits && !payers ? await ask(agents).teams({ user: subject }) : [];
    const payer = payers?.get(subject) ?? team?.name;
    const payingTeamOf = () =>
      payer === undefined ? undefined : { name: payer, isUnconfirmed: false };
    const limit = defaultLimit({ payingTeamOf, ...budget }, subject, nowMs);
    if (used >= limit) found.push(`${label} (${roundedText(used, unit)})`);
  }
  return found;
}

/** A caller must have a subject in one of the personal money budgets. Empty if each user has. */
function requiredSubjects(all: KnownBudgets): string {
  const money = [...all.values()].filter(
    ({ unit, per, callers }) => unit === 'microusd' && PERSONAL.includes(per) && !callers,
  );
  if (money.some(({ per, models }) => per === 'user' && models === undefined)) return '';
  return [...new Set(money.map(({ per }) => per))].filter((per) => per !== 'user').join(' or ');
}
