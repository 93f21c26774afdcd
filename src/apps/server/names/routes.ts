/**
 * The routes that tell whether a name matches anything that Halos knows, so that `halo` and the
 * console can warn about a mistyped target of a kill or a limit.
 */
import { optional } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import { budgets } from '#actors/budgets/contract.js';
import { mayCountTeams } from '#actors/budgets/override-scan.js';
import { budgetProblems } from '#actors/budgets/problems.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { unmatchedKills } from '#actors/kill-list/schemas.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name } from '#http/schema/schema.js';
import { teamsFile } from '#policy/files/teams-file.js';
import { type NameCheck, unknownNameText } from '#policy/names/name-check.js';
import type { Ask } from '#runtime/actors/contract.js';
import { storedName } from '#summaries/displayed-names.js';
import { checkTarget, knownNames, serverTakenForTool } from './known-names.js';
import { checkedName, nameKind, observedNames, overriddenNames } from './schemas.js';
import { findUnmatchedKills } from './unmatched-kills.js';

const listNames = defineRoute({
  operationId: 'listNames',
  summary: 'List the names known from gateways, SCIM and recent decisions',
  method: 'GET',
  path: '/api/v1/names',
  callers: ['viewer'],
  answers: [
    {
      status: 200,
      description:
        'The names, the MCP servers whose tools have been listed, and former names of SCIM groups.',
      body: observedNames,
    },
  ],
  handle: async (_, { ask }) => ({ status: 200, info: (await knownNames(ask)).observed }),
});

const checkName = defineRoute({
  operationId: 'checkName',
  summary: 'Check whether the target of a kill or a limit matches anything',
  method: 'GET',
  path: '/api/v1/names/{kind}/{name}',
  callers: ['viewer'],
  sample: { kind: 'team' },
  pathParameters: fields({ kind: nameKind, name: name('The name to check.') }),
  answers: [
    {
      status: 200,
      description: 'The result, the nearest known name, and warnings to show to the user.',
      body: checkedName,
    },
  ],
  handle: async ({ path: { kind, name: typed } }, { ask }) => {
    const path = { kind, name: storedName(kind, typed) };
    const { names } = await knownNames(ask);
    const mistake = serverTakenForTool(names, path);
    if (mistake) return { status: 200, info: { status: 'unknown' as const, warnings: [mistake] } };
    const result = await checkTarget(ask, names, path);
    const own = result.status === 'unknown' ? [unknownNameText(path, result.suggestion)] : [];
    const ofGroups = path.kind === 'team' ? await groupWarnings(ask, names, path.name) : [];
    return { status: 200, info: { ...result, warnings: [...own, ...ofGroups] } };
  },
});

/**
 * The most unmatched kills to list. Each can cost several calls, and a list with more needs
 * cleaning up.
 */
const UNMATCHED_MAX = 100;

const listUnmatchedKills = defineRoute({
  operationId: 'listUnmatchedKills',
  summary: 'List the active kills that match nothing',
  method: 'GET',
  path: '/api/v1/names/kills',
  callers: ['viewer'],
  query: fields({
    kind: optional(name('With `id`: only the kill of this target.')),
    id: optional(name('The target’s ID, as the kill list has it.')),
  }),
  answers: [
    {
      status: 200,
      description: `The newest ${UNMATCHED_MAX} with the reason, and whether there are more.`,
      body: unmatchedKills,
    },
  ],
  handle: async ({ query: { kind, id } }, context) => {
    const { ask } = context;
    const only = kind === undefined || id === undefined ? undefined : { kind, id };
    const found = await findUnmatchedKills(context, await knownNames(ask), UNMATCHED_MAX + 1, only);
    const info = { items: found.slice(0, UNMATCHED_MAX), more: found.length > UNMATCHED_MAX };
    return { status: 200, info };
  },
});

const listOverriddenNames = defineRoute({
  operationId: 'listOverriddenNames',
  summary: 'List the overrides that would end if a team or a budget lost its name',
  method: 'GET',
  path: '/api/v1/names/overrides',
  callers: ['viewer'],
  query: fields({
    budget: optional(name('The budget to search. Default: those that can count by team.')),
  }),
  answers: [
    {
      status: 200,
      description:
        'The active teams and budgets, and up to 10,000 restricting overrides of each searched ' +
        'budget. With `per: team`, raises are listed too.',
      body: overriddenNames,
    },
  ],
  problems: [budgetProblems.budgets_awaited],
  handle: async ({ query }, { ask, settings }) => {
    const all = [...settings.of(budgetsFile).values()];
    const searched = query.budget ?? all.filter(mayCountTeams).map((one) => one.name);
    const overrides = await ask(budgets).overrides([searched].flat());
    const teams = settings.of(teamsFile).all;
    return { status: 200, info: { teams, budgets: all.map((one) => one.name), overrides } };
  },
});

async function groupWarnings(ask: Ask, names: NameCheck, team: string): Promise<string[]> {
  const found = (await ask(agents).teams({})).find(({ name }) => name === team);
  return (found?.groups ?? []).flatMap((name) => {
    const group = { kind: 'group', name, usage: 'kill' } as const;
    const { status, suggestion } = names.check(group);
    if (status !== 'unknown') return [];
    return `team ${team} may lack members: ${unknownNameText(group, suggestion)}`;
  });
}

export const nameRoutes = [listNames, checkName, listUnmatchedKills, listOverriddenNames];
