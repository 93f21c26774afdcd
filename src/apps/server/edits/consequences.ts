/**
 * Builds the preview of a policy edit, which is an administrator's change of a team, role, budget
 * or the hooks' mode. `errorsOf` finds what forbids the edit. `effectsOf` describes what it would
 * do to today's users, kills and counters, with the help of this folder's other files.
 */

import type { BudgetSubject } from '#actors/budgets/contract.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { calls } from '#actors/calls/contract.js';
import { ANY_RULE } from '#actors/calls/rules/rule-counts.js';
import { directory } from '#actors/directory/contract.js';
import { type EditMethod, type EditPlan, edits, type RoleChange } from '#actors/edits/contract.js';
import type { editPreview } from '#actors/edits/schemas.js';
import { type RoleSettings, rolesFile, rolesOf } from '#actors/sessions/settings.js';
import { classOf } from '#client/calls/outcomes.js';
import type { RouteContext } from '#http/routes/route.js';
import type { Info } from '#http/schema/info.js';
import { mayActAs } from '#identity/roles.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { teamsFile } from '#policy/files/teams-file.js';
import type { Ask } from '#runtime/actors/contract.js';
import { storedOverrideIssues } from '../policy/change-guard.js';
import { budgetConsequences } from './budget-consequences.js';
import { changeRows, changeSentences } from './change-table.js';
import {
  type Consequence,
  listing,
  nameLists,
  previewFields,
  sentenceOf,
  textOf,
} from './consequence.js';
import { hidingOverrides } from './hiding-overrides.js';
import { knownUsers, naming } from './known-users.js';
import { type LimitChange, limitChanges } from './limit-changes.js';
import { teamConsequences } from './team-consequences.js';
import { unknownUsers } from './unknown-users.js';

type Effects = Pick<
  Info<typeof editPreview>,
  | 'consequences'
  | 'denials'
  | 'warnings'
  | 'changes'
  | 'remarks'
  | 'nameLists'
  | 'endsOverrides'
  | 'affectsNoOne'
>;

const NO_ONE = 'This changes nothing for any user, agent or API key that Halos knows.';

/** Returns the parsed settings of one policy file, before and after the edit. */
function versionsOf<Settings>(
  { settings }: EditPlan,
  { name, absent }: SettingsFile<Settings>,
): [before: Settings, after: Settings] {
  return [
    (settings.before[name] as Settings) ?? absent,
    (settings.after?.[name] as Settings) ?? absent,
  ];
}

/** Returns the errors that block the change, such as removing the last administrator. */
export async function errorsOf(plan: EditPlan, context: RouteContext): Promise<readonly string[]> {
  return [...(await fileErrors(plan, context.ask)), ...(await endedOverrides(plan, context))];
}

/** The server would reject an edited policy that ends an override of the active one. */
async function endedOverrides(plan: EditPlan, { ask, settings }: RouteContext): Promise<string[]> {
  const { after } = plan.settings;
  if (after === undefined) return [];
  const active = {
    [teamsFile.name]: settings.of(teamsFile),
    [budgetsFile.name]: settings.of(budgetsFile),
  };
  return (await storedOverrideIssues(ask, active, after)).map(({ message }) => sentenceOf(message));
}

async function fileErrors(plan: EditPlan, ask: Ask): Promise<readonly string[]> {
  const { role, team } = plan.checked.change;
  if (team?.action === 'remove') return [...remainingLimits(plan, team.name), ...plan.errors];
  if (plan.errors.length > 0 || role?.role !== 'admin' || role.action !== 'remove')
    return plan.errors;
  const [, after] = versionsOf(plan, rolesFile);
  const known = await knownUsers(ask, await withIdentity(ask, [...after.ofUsers.keys()]));
  const users = known
    .filter((one) => rolesOf(after, one).includes('admin'))
    .map(({ user }) => user);
  const { departed, killed } = await ask(directory).blocked({ users });
  if (users.some((user) => !departed.includes(user) && !killed.includes(user))) return [];
  return [
    'No active user who has signed in would be an administrator. Grant the role to one first.',
  ];
}

/**
 * Tells which budgets still limit a team that is being removed. The validator reports only that the
 * team is missing, and not what to do about it.
 */
function remainingLimits(plan: EditPlan, team: string): string[] {
  const [budgets] = versionsOf(plan, budgetsFile);
  const limiting = [...budgets.values()].filter(({ teamLimits }) => teamLimits?.has(team));
  return naming(
    'First clear the team’s own limit, under Limits on its page, in these budgets',
    limiting.map(({ name }) => name),
  );
}

/** Keeps the users that Halos knows, because a name in the file may be misspelled. */
async function withIdentity(ask: Ask, users: readonly string[]): Promise<string[]> {
  const identities = await Promise.all(users.map((user) => ask(directory).identityOf(user)));
  return users.filter((_, at) => identities[at]?.isKnown);
}

/** How the limits of callers would change. Only teams and budgets decide those. */
export async function limitChangesOf(
  plan: EditPlan,
  ask: Ask,
  ending: readonly BudgetSubject[],
): Promise<LimitChange[]> {
  const { team, budget } = plan.checked.change;
  if (plan.settings.after === undefined || !(team || budget)) return [];
  const [oldTeams, teams] = versionsOf(plan, teamsFile);
  const [oldBudgets, budgets] = versionsOf(plan, budgetsFile);
  return limitChanges(ask, { teams: oldTeams, budgets: oldBudgets }, { teams, budgets }, ending);
}

/**
 * Builds the preview from the effects on the team's members, on each caller's limits, and on
 * budgets, roles or hooks. An override of one subject's limit can hide the edited limit, so the
 * preview also reports those, and which of them the edit would end.
 */
export async function effectsOf(
  plan: EditPlan & EditMethod,
  context: RouteContext,
): Promise<Effects> {
  if (plan.settings.after === undefined) return previewFields([]);
  const { ask } = context;
  const { team, budget, role, hooks } = plan.checked.change;
  const pending = (await ask(edits).list()).filter(
    ({ state, file }) => state === 'pending' && file === plan.checked.file,
  );
  const hasInactiveChanges = plan.checked.policy !== context.settings.digest;
  const overrides = await hidingOverrides(plan, ask);
  const changes = await limitChangesOf(plan, ask, overrides.ending);
  const teamEffects = team
    ? await teamConsequences(context, team, ...versionsOf(plan, teamsFile))
    : [];
  const otherEffects = [
    ...(budget ? await budgetConsequences(context, budget, ...versionsOf(plan, budgetsFile)) : []),
    ...(role ? await roleConsequences(ask, role, ...versionsOf(plan, rolesFile)) : []),
    ...(hooks ? [await hookConsequence(ask, hooks.mode)] : []),
  ];
  // Only gateways know whom a budget without `per` charges.
  const isUncertain = budget && !versionsOf(plan, budgetsFile)[1].get(budget.name)?.per;
  const affectsNoOne =
    !isUncertain && changes.length + teamEffects.length + otherEffects.length === 0;
  const remarks = [
    ...(affectsNoOne ? [NO_ONE] : []),
    ...overrides.consequences,
    ...otherEffects,
    ...(role?.action === 'grant' && role.kind === 'user'
      ? await unknownUsers(ask, [role.name])
      : []),
    ...plan.notes,
    ...naming(
      'This ignores pending changes of the file, which may conflict',
      pending.map(({ summary }) => summary),
    ),
    ...(hasInactiveChanges ? ['The directory has other changes that are not active yet.'] : []),
  ];
  return {
    ...previewFields([...teamEffects, ...changeSentences(changes), ...remarks]),
    changes: changeRows(changes),
    remarks: [...teamEffects, ...remarks].map(textOf),
    nameLists: nameLists([...teamEffects, ...remarks]),
    endsOverrides: overrides.ending.length > 0,
    affectsNoOne,
  };
}

async function roleConsequences(
  ask: Ask,
  { action, role }: RoleChange,
  before: RoleSettings,
  after: RoleSettings,
): Promise<Consequence[]> {
  const users = await knownUsers(ask, [...before.ofUsers.keys(), ...after.ofUsers.keys()]);
  const affected = users
    .filter((one) => mayActAs(rolesOf(before, one), role) !== mayActAs(rolesOf(after, one), role))
    .map(({ user }) => user);
  return listing(`${action === 'grant' ? 'Gaining' : 'Losing'} the role ${role}`, affected);
}

async function hookConsequence(ask: Ask, mode: 'observe' | 'enforce'): Promise<string> {
  if (mode === 'observe') return 'Hooks will stop calls only for kills and revocations.';
  const { counts } = await ask(calls).ruleCounts();
  const observed = counts.filter(
    ({ rule, outcome }) => rule === ANY_RULE && classOf(outcome) === 'observed',
  );
  const total = observed.reduce((sum, count) => sum + count.calls, 0).toLocaleString('en-US');
  return `Hooks will apply the rules. Calls that this would have stopped in seven days: ${total}.`;
}
