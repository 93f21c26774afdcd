/** Determines a caller's teams, using SCIM groups and linked names. */

import { type Teams, teamsWith } from '../../../policy/files/teams-file.js';
import type { KillListState } from '../../control/kill-list/state.js';
import type { UserGroups } from './scim/user-groups.js';

export interface TeamViews {
  readonly groups: UserGroups;
  readonly links: { namesOf(user: string): readonly string[] };
}

/**
 * A caller's teams. A team's `agents` count only for a caller that acts for no user. The first
 * agent's teams come first, so that delegating cannot move spend to another team.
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
  const inGroups = users.flatMap((name) => groups.withEarlierSpellings(name));
  return teamsWith(teams, { users, groups: inGroups, agents: [] });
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
  { killedTeams }: KillListState,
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
    return current === undefined ? teamsOf(killed, views, user, agents) : [];
  });
}
