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

/**
 * The caller's killed teams that `teams.yaml` no longer has. Their last members stay blocked until
 * the kill is lifted. Only kills may use these: a removed team grants nothing and pays for nothing.
 */
export function removedTeamsOf(
  teams: Teams,
  { killedTeams }: KillListState,
  views: TeamViews,
  user: string | undefined,
  agents: readonly string[] = [],
): string[] {
  if (killedTeams.size === 0) return [];
  return [...killedTeams.values()]
    .flatMap((team) => teamsOf(team, views, user, agents))
    .filter((name) => !teams.all.some((team) => team.name === name));
}
