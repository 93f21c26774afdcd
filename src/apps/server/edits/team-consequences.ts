/**
 * For the preview of a policy edit: describes who would join or leave a team, and warns about a
 * killed team and about names that match nothing.
 */
import { agents } from '#actors/agents/contract.js';
import { catalogs } from '#actors/catalog/contract.js';
import type { TeamChange } from '#actors/edits/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import { allowsNoServedModel, ownNameWarnings } from '#client/admissions/model-lists.js';
import type { RouteContext } from '#http/routes/route.js';
import type { Team, Teams } from '#policy/files/teams-file.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Consequence, listing, marked } from './consequence.js';
import { knownUsers } from './known-users.js';
import { unknownUsers } from './unknown-users.js';
import { unmatchedModels } from './unmatched-models.js';

export async function teamConsequences(
  context: RouteContext,
  { name }: TeamChange,
  before: Teams,
  after: Teams,
): Promise<Consequence[]> {
  const [old, next] = [before, after].map(({ all }) => all.find((team) => team.name === name));
  const { ask } = context;
  const namedUsers = [...(old?.users ?? []), ...(next?.users ?? [])];
  const users = (await knownUsers(ask, namedUsers)).map(({ user }) => user);
  const teamsBefore = new Map(await ask(agents).teamsUnder({ teams: before, users }));
  const teamsAfter = new Map(await ask(agents).teamsUnder({ teams: after, users }));
  const members = (byUser: typeof teamsBefore, team: Team | undefined): string[] => [
    ...[...byUser].flatMap(([user, teams]) => (teams.includes(name) ? user : [])),
    ...(team?.groups ?? []).map((group) => `the group ${group}`),
    ...(team?.agents ?? []).map((agent) => `the agent ${agent}`),
  ];
  const joining = added(members(teamsBefore, old), members(teamsAfter, next));
  const leaving = added(members(teamsAfter, next), members(teamsBefore, old));
  // A user's first team pays for their calls, so joining a later team changes no limit.
  const paidElsewhere = joining.flatMap((user) => {
    const [payer = name] = teamsAfter.get(user) ?? [];
    return payer === name ? [] : `${user} (${payer})`;
  });
  const isKilled = (await ask(killList).firstOf([{ kind: 'team', id: name }])) !== null;
  const afterKill = next
    ? 'Leaving the killed team, and no longer stopped by it'
    : 'Still stopped until you lift the team’s kill';
  const { groups: knownGroups } = await ask(agents).memberNames();
  const unknownGroups = added([...knownGroups, ...(old?.groups ?? [])], next?.groups);
  const newLeads = added(old?.leads, next?.leads);
  return [
    ...(isKilled
      ? marked('denial', listing('The team is killed, so this stops', joining))
      : listing('Joining the team', joining)),
    ...listing(isKilled ? afterKill : 'Leaving the team, with its rules and budgets', leaving),
    ...listing('An earlier team pays for these members, and sets their limits', paidElsewhere),
    ...marked('warning', listing('Halos knows no members of these groups', unknownGroups)),
    ...(await unknownUsers(ask, [...added(old?.users, next?.users), ...newLeads])),
    ...listing('New leads, who see the team’s spend and decide its requests', newLeads),
    ...listing('No longer leads', added(next?.leads, old?.leads)),
    ...(await modelConsequences(ask, old?.models, next?.models)),
  ];
}

async function modelConsequences(
  ask: Ask,
  old: Team['models'],
  next: Team['models'],
): Promise<Consequence[]> {
  if (next === undefined || old?.join() === next.join()) return [];
  const served = await ask(catalogs).list();
  return [
    ...(await unmatchedModels(ask, next)),
    ...marked('warning', ownNameWarnings(next, served)),
    ...(allowsNoServedModel([{ models: next }], served)
      ? marked('denial', ['The team’s list allows none of the models that gateways serve.'])
      : []),
  ];
}

function added(before: readonly string[] = [], after: readonly string[] = []): string[] {
  const known = new Set(before);
  return after.filter((one) => !known.has(one));
}
