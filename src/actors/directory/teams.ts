/** Determines a caller's teams, using SCIM groups, sign-in groups and linked names. */

import { type Teams, teamsWith } from '#policy/files/teams-file.js';
import type { Followed } from '#runtime/streams/followed.js';
import type { KillListState } from '../kill-list/views/state.js';
import type { UserGroups } from './views/user-groups.js';

export interface TeamViews {
  readonly groups: Followed<UserGroups>;
  readonly links: { namesOf(user: string): readonly string[] };
}

/**
 * A caller's teams. A team's `agents` count only for a caller that acts for no user. The first
 * agent's teams come first, so that delegating cannot move spend to another team. Includes the
 * `unconfirmedTeamsOf` a user, so remove those before granting anything.
 */
export function teamsOf(
  teams: Teams,
  { groups, links }: TeamViews,
  user: string | undefined,
  agents: readonly string[] = [],
): string[] {
  if (teams.all.length === 0) return [];
  if (user === undefined) {
    const each = agents.map((one) => teamsWith(teams, { users: [], groups: [], agents: [one] }));
    return [...new Set(each.flat())];
  }
  const users = links.namesOf(user);
  const last = teams.signInGroups && groups.signIns.latest(users);
  const claimed = last
    ? groups.unmanaged({ ...last, groups: [...last.groups, ...last.unconfirmed] })
    : [];
  return teamsOfNames(teams, groups, users, claimed);
}

function teamsOfNames(
  teams: Teams,
  groups: Followed<UserGroups>,
  users: readonly string[],
  claimed: readonly string[],
): string[] {
  const inGroups = users.flatMap((name) => groups.withEarlierSpellings(name));
  return teamsWith(teams, { users, groups: [...inGroups, ...claimed], agents: [] });
}

/** The user's teams that grant: all, except those known only from a stale or earlier sign-in. */
export function confirmedTeamsOf(
  teams: Teams,
  views: TeamViews,
  user: string,
  nowMs: number,
): string[] {
  if (teams.all.length === 0) return [];
  const { groups, links } = views;
  const users = links.namesOf(user);
  const last = teams.signInGroups && groups.signIns.latest(users);
  const isFresh = last !== undefined && nowMs < signInDueAtMs(teams, views, user);
  return teamsOfNames(teams, groups, users, isFresh ? groups.unmanaged(last) : []);
}

/** The user's other teams. They grant nothing, and keep their bans, kills and budgets. */
export function unconfirmedTeamsOf(
  teams: Teams,
  views: TeamViews,
  user: string | undefined,
  nowMs: number,
): string[] {
  if (teams.signInGroups === undefined || user === undefined) return [];
  const confirmed = confirmedTeamsOf(teams, views, user, nowMs);
  return teamsOf(teams, views, user).filter((team) => !confirmed.includes(team));
}

/** When the user's devices stop working, unless the user signs in. Infinity: never. */
export function signInDueAtMs(
  { signInGroups }: Teams,
  { groups, links }: TeamViews,
  user: string,
): number {
  const maxAgeMs = signInGroups?.maxAgeMs;
  return maxAgeMs === undefined ? Infinity : groups.signIns.dueAtMs(links.namesOf(user), maxAgeMs);
}

/** The teams that list any of the user's names under `leads`. */
export function teamsLedBy(teams: Teams, { links }: TeamViews, user: string): string[] {
  const names = links.namesOf(user);
  const led = teams.all.filter(({ leads }) => leads?.some((lead) => names.includes(lead)));
  return led.map(({ name }) => name);
}

/**
 * The killed teams that the caller would still be in if `teams.yaml` had not dropped the team, or
 * SCIM had not renamed its group. Only kills may use these: they grant nothing and pay for nothing.
 */
export function formerTeamsOf(
  teams: Teams,
  { killedTeams }: Followed<KillListState>,
  views: TeamViews,
  user: string | undefined,
  agents: readonly string[] = [],
): string[] {
  if (killedTeams.size === 0) return [];
  const users = user === undefined ? [] : views.links.namesOf(user);
  const isInRenamed = (group: string) => users.some((one) => views.groups.isInRenamed(one, group));
  return [...killedTeams].flatMap(([name, killed]) => {
    const current = teams.all.find((team) => team.name === name);
    if ((current ?? killed.all[0])?.groups.some(isInRenamed)) return name;
    const { signInGroups } = teams;
    return current === undefined ? teamsOf({ ...killed, signInGroups }, views, user, agents) : [];
  });
}
