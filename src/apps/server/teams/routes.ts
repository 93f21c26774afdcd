/** Lists the teams. The route is here because a member's state comes from several modules. */
import { array, optional } from 'superstruct';
import { agents, type TeamSummary } from '#actors/agents/contract.js';
import { teamSummary } from '#actors/agents/schemas.js';
import { directory } from '#actors/directory/contract.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name, userName, word } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { seenUsers } from '../search/user-routes.js';

async function withMembers(
  ask: Ask,
  teams: readonly TeamSummary[],
  detail: 'size' | 'members',
): Promise<TeamSummary[]> {
  const byTeam = new Map(await ask(agents).teamMembers());
  const all = teams.flatMap((team) => byTeam.get(team.name) ?? []);
  const blocked = await ask(directory).blocked({
    users: [...new Set(all.map(({ user }) => user))],
  });
  const departed = new Set(blocked.departed);
  const killed = new Set(blocked.killed);
  const seen = detail === 'members' ? await seenUsers(ask) : undefined;
  const stateOf = (user: string) => {
    if (departed.has(user)) return 'deprovisioned';
    if (killed.has(user)) return 'killed';
    return seen?.has(user) === false ? 'unseen' : 'active';
  };
  return teams.map((team) => {
    const members = (byTeam.get(team.name) ?? [])
      .map((member) => ({ state: stateOf(member.user), ...member }) as const)
      .sort((one, other) => (one.user < other.user ? -1 : 1));
    const size = members.filter(({ state }) => state !== 'deprovisioned').length;
    return { size, ...team, ...(detail === 'members' && { members }) };
  });
}

const listTeams = defineRoute({
  operationId: 'listTeams',
  summary: 'List the teams of teams.yaml in file order; a caller’s first team pays',
  method: 'GET',
  path: '/api/v1/teams',
  callers: ['viewer'],
  query: fields({
    user: optional(userName()),
    name: optional(name('Only the team with this name.')),
    with: optional(word(['size', 'members'], 'Adds each team’s `size`, or also its `members`.')),
  }),
  answers: [
    {
      status: 200,
      description: 'All teams, or those of `user`.',
      body: fields({ items: array(teamSummary) }),
    },
  ],
  handle: async ({ query }, { ask }) => {
    const all = await ask(agents).teams({ user: query.user });
    const teams = all.filter((team) => team.name === (query.name ?? team.name));
    const items = query.with === undefined ? teams : await withMembers(ask, teams, query.with);
    return { status: 200, info: { items } };
  },
});

export const teamRoutes = [listTeams];
