/**
 * Finds the restrictions that a change of the policy would end, because it renames or removes the
 * team or the budget that they name. The server, the console, `halo policy check` and
 * `halo policy sync` share it. See docs/internals/adr/0091-vanishing-names.md.
 */
import type { StoredOverride } from '#actors/budgets/contract.js';
import { budgetOfKey } from '#actors/budgets/key-subjects.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import type { KnownBudgets } from '#actors/budgets/subjects.js';
import type { SettingsByFile } from '#policy/files/settings-file.js';
import { type Members, type Teams, teamsFile } from '#policy/files/teams-file.js';
import type { ReadyPolicy } from '#policy/validation/check-policy.js';
import { fileIssue, type PolicyIssue } from '#policy/validation/issue.js';
import { TEAM_ADVICE } from '#policy/validation/vacuous.js';
import { overrideAmount, overridesText, removeCommand, setCommands } from './override-text.js';

export type NamedTeam = Members & { readonly name: string };

/** The teams of `teams.yaml`, and those that only `halos.yaml` may have. */
export interface TeamNames {
  readonly listed: readonly string[];
  readonly declared: readonly string[];
}

/** The most issues of each kind. The rest show up later. */
const ISSUES_MAX = 20;

export function teamsIn(settings: SettingsByFile): readonly NamedTeam[] {
  return ((settings[teamsFile.name] as Teams | undefined) ?? teamsFile.absent).all;
}

export function budgetsIn(settings: SettingsByFile): KnownBudgets {
  return (settings[budgetsFile.name] as KnownBudgets | undefined) ?? budgetsFile.absent;
}

export function teamNamesOf(policy: ReadyPolicy | undefined): TeamNames {
  const listed = teamsIn(policy?.settings ?? {}).map(({ name }) => name);
  return { listed, declared: policy?.cedarTeams.declared ?? [] };
}

/** The teams of `before` that `after` lacks. */
export function teamsMissing(
  before: readonly NamedTeam[],
  after: readonly NamedTeam[],
): NamedTeam[] {
  const kept = new Set(after.map(({ name }) => name));
  return before.filter(({ name }) => !kept.has(name));
}

/**
 * Returns an error for each rule that restricts a team which the change removes. `namesBefore` can
 * take a validation, so it is called only if a restricted team is missing from `teams.yaml`.
 */
export function ruleIssues(namesBefore: () => TeamNames, after: ReadyPolicy): PolicyIssue[] {
  const { listed, declared } = teamNamesOf(after);
  const unlisted = after.cedarTeams.restricted.filter(({ name }) => !listed.includes(name));
  if (unlisted.length === 0) return [];
  const before = namesBefore();
  const hasVanished = (name: string): boolean =>
    before.listed.includes(name) || (before.declared.includes(name) && !declared.includes(name));
  return unlisted
    .filter(({ name }) => hasVanished(name))
    .slice(0, ISSUES_MAX)
    .map(({ name, file, line, column }) => ({
      ...vanished(file, `the team ${name} is gone, but this rule restricts it: ${TEAM_ADVICE}`),
      line,
      column,
    }));
}

/** Drops the issues of `ruleIssues` about rules that the validation has reported as mistakes. */
export function withoutReported(
  issues: readonly PolicyIssue[],
  reported: readonly PolicyIssue[],
): PolicyIssue[] {
  const mistakes = reported.filter(({ code, isMistake }) => code === 'entity_unnamed' && isMistake);
  return issues.filter(
    ({ file, line }) => !mistakes.some((one) => one.file === file && one.line === line),
  );
}

/**
 * Returns an error for each budget or team that the change removes while an override restricts it.
 * `before` has the active policy's teams, and `overrides` those of its budgets.
 */
export function overrideIssues(
  before: readonly NamedTeam[],
  after: SettingsByFile,
  overrides: readonly StoredOverride[],
): PolicyIssue[] {
  const keptBudgets = budgetsIn(after);
  const limitsKeys = budgetOfKey(keptBudgets.values()) !== undefined;
  const ofRemoved = overrides.filter(
    ({ budget, restricts, followsKey }) =>
      restricts && !keptBudgets.has(budget) && !(followsKey && limitsKeys),
  );
  const byTeam = Map.groupBy(
    overrides.filter(({ budget, mayBeTeam }) => mayBeTeam && keptBudgets.has(budget)),
    ({ subject }) => subject,
  );
  const added = teamsMissing(teamsIn(after), before);
  const ofTeams = teamsMissing(before, teamsIn(after)).flatMap((team) => {
    const restricting = byTeam.get(team.name)?.filter(({ restricts }) => restricts) ?? [];
    if (restricting.length === 0) return [];
    const inherited = added
      .filter((one) => hasMembersOf(one, team))
      .flatMap(({ name }) => byTeam.get(name) ?? []);
    const ended = restricting.filter((one) => !inherited.some((next) => isAsStrict(next, one)));
    return [...Map.groupBy(ended, ({ budget }) => budget).values()].map(teamIssue);
  });
  const ofBudgets = [...Map.groupBy(ofRemoved, ({ budget }) => budget).values()].map(budgetIssue);
  return [...ofBudgets, ...ofTeams].slice(0, ISSUES_MAX);
}

function hasMembersOf(team: Members, other: Members): boolean {
  return (['users', 'groups', 'agents'] as const).every((kind) =>
    new Set(team[kind]).isSupersetOf(new Set(other[kind])),
  );
}

function isAsStrict(next: StoredOverride, old: StoredOverride): boolean {
  const lastsAsLong = (next.untilMs ?? Infinity) >= (old.untilMs ?? Infinity);
  return next.budget === old.budget && next.limit <= old.limit && lastsAsLong;
}

function teamIssue(overrides: readonly StoredOverride[]): PolicyIssue {
  const first = overrides[0] as StoredOverride;
  const amounts = overrides.map(overrideAmount).join(', and then ');
  const set = setCommands(overrides, { subject: 'NEW_NAME' }, '--yes');
  return vanished(
    teamsFile.name,
    `the team ${first.subject} is gone, but an override in the budget ${first.budget} restricts ` +
      `it to ${amounts}. To rename the team, keep its members and run ${set}. Once the change is ` +
      `loaded, run \`${removeCommand(first)} --yes\`. ` +
      'To remove the team on purpose, run only that last command',
  );
}

function budgetIssue(overrides: readonly StoredOverride[]): PolicyIssue {
  const first = overrides[0] as StoredOverride;
  const ofSubject = overrides.filter(({ subject }) => subject === first.subject);
  const set = setCommands(ofSubject, { budget: 'NEW_NAME' });
  return vanished(
    budgetsFile.name,
    `the budget ${first.budget} is gone, but its overrides restrict ${overridesText(overrides)}. ` +
      'To rename the budget, list it under both names until you have moved each override, as ' +
      `with ${set} and then \`${removeCommand(first)}\`. ` +
      'To remove the budget on purpose, run only that last command for each',
  );
}

function vanished(file: string, message: string): PolicyIssue {
  return { ...fileIssue(file, message), code: 'name_vanished' };
}
