/**
 * The routes that return a caller's limits and allowed models: users get their own, and viewers
 * those of any user, team, agent or API key.
 */

import { optional } from 'superstruct';
import { apiKeys } from '#actors/api-keys/contract.js';
import { apiKeyProblems } from '#actors/api-keys/problems.js';
import type { EffectiveLimits } from '#actors/budgets/contract.js';
import { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import { RESTRICTED_FURTHER } from '#actors/budgets/limit-text.js';
import { budgetProblems } from '#actors/budgets/problems.js';
import { resolveRequester } from '#actors/requests/routes.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type RouteContext } from '#http/routes/route.js';
import { fields, name, userName } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import { teamsFile } from '#policy/files/teams-file.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { limitsOf } from './caller-limits.js';

const answers = [{ status: 200, description: RESTRICTED_FURTHER, body: effectiveLimits }] as const;
const problems = [apiKeyProblems.api_key_not_found, budgetProblems.budgets_awaited];

/** Returns the limits of an API key. With `owner`, another user's key counts as not found. */
async function keyLimits(
  { ask, clock }: RouteContext,
  id: string,
  owner?: string,
): Promise<EffectiveLimits> {
  const key = await ask(apiKeys).get(id);
  if (key.user !== (owner ?? key.user)) throw problemError(apiKeyProblems.api_key_not_found);
  const limits = await limitsOf(ask, { key: key.id }, key.user);
  if (key.expiresAtMs > clock.wallMs()) return limits;
  return { ...limits, denial: 'The API key has expired.' };
}

const getOwnLimits = defineRoute({
  operationId: 'getOwnLimits',
  summary: 'Get the caller’s teams, limits and allowed models',
  method: 'GET',
  path: '/api/v1/me/limits',
  callers: ['session'],
  query: fields({
    key: optional(name('The ID of one of the caller’s API keys, to get its limits.')),
  }),
  answers,
  problems,
  handle: async (call, context) => {
    const { user = '' } = resolveRequester(call);
    const { key } = call.query;
    const limits =
      key === undefined ? limitsOf(context.ask, { user }) : keyLimits(context, key, user);
    return { status: 200, info: await limits };
  },
});

const getLimits = defineRoute({
  operationId: 'getLimits',
  summary: 'Get the teams, limits and allowed models of a user, a team, an agent or an API key',
  method: 'GET',
  path: '/api/v1/limits',
  callers: ['viewer'],
  sample: { user: 'ann' },
  query: fields({
    user: optional(userName()),
    agent: optional(name('An agent. Without `user`, it acts for no user.')),
    key: optional(name('The ID of an API key. It excludes the other parameters.')),
    team: optional(name('A team. It excludes the other parameters.')),
  }),
  answers,
  problems,
  handle: async ({ query: { user, agent, key, team } }, context) => {
    if ([user ?? agent, key, team].filter((one) => one !== undefined).length !== 1) {
      const detail = 'Name a user or an agent, or else a key or a team.';
      throw problemError(httpProblems.validation_failed, detail);
    }
    if (key !== undefined) return { status: 200, info: await keyLimits(context, key) };
    const named = {
      ...(user && { user: canonicalUser(user) }),
      ...(agent && { agent }),
      ...(team && { team }),
    };
    // This comes first, because it fails with the right code while the policy is awaited.
    const info = await limitsOf(context.ask, named);
    const teams = context.settings.of(teamsFile).all;
    if (team !== undefined && !teams.some((one) => one.name === team)) {
      throw fieldProblem('query', '/team', 'must be a team of teams.yaml');
    }
    return { status: 200, info };
  },
});

export const limitRoutes = [getOwnLimits, getLimits];
