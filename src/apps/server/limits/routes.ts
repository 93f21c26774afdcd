/** What a caller may use: for oneself, and for administrators about any user, agent or API key. */

import { optional } from 'superstruct';
import { apiKeys } from '#actors/api-keys/contract.js';
import { apiKeyProblems } from '#actors/api-keys/problems.js';
import { budgets, type EffectiveLimits, type LimitedCaller } from '#actors/budgets/contract.js';
import { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import { RESTRICTED_FURTHER } from '#actors/budgets/limit-text.js';
import { budgetProblems } from '#actors/budgets/problems.js';
import { killList } from '#actors/kill-list/contract.js';
import { resolveRequester } from '#actors/requests/routes.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute } from '#http/routes/route.js';
import { fields, name, userName } from '#http/schema/schema.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';

const answers = [{ status: 200, description: RESTRICTED_FURTHER, body: effectiveLimits }] as const;

export async function limitsOf(ask: Ask, caller: LimitedCaller): Promise<EffectiveLimits> {
  const [limits] = await ask(budgets).limitsOf({ callers: [caller] });
  return limits as EffectiveLimits;
}

/** Limits would mislead an administrator who looks at a caller that a kill has stopped. */
async function killDenial(
  ask: Ask,
  { user, agent }: LimitedCaller,
  teams: readonly string[],
): Promise<string | undefined> {
  const kill = await ask(killList).firstOf([
    ...(user === undefined ? [] : [{ kind: 'user', id: user }]),
    ...(agent === undefined ? [] : [{ kind: 'agent', id: agent }]),
    ...teams.map((id) => ({ kind: 'team', id })),
  ]);
  return kill === null ? undefined : `The ${kill.kind} ${kill.id} is killed.`;
}

const getOwnLimits = defineRoute({
  operationId: 'getOwnLimits',
  summary: 'Get the caller’s teams, limits and allowed models',
  method: 'GET',
  path: '/api/v1/me/limits',
  callers: ['session'],
  answers,
  problems: [budgetProblems.budgets_awaited],
  handle: async (call, { ask }) => {
    const { user = '' } = resolveRequester(call);
    return { status: 200, info: await limitsOf(ask, { user }) };
  },
});

const getLimits = defineRoute({
  operationId: 'getLimits',
  summary: 'Get the teams, limits and allowed models of a user, an agent or an API key',
  method: 'GET',
  path: '/api/v1/limits',
  callers: ['viewer'],
  sample: { user: 'ann' },
  query: fields({
    user: optional(userName()),
    agent: optional(name('An agent. Without `user`, it acts for no user.')),
    key: optional(name('The ID of an API key. It excludes `user` and `agent`.')),
  }),
  answers,
  problems: [apiKeyProblems.api_key_not_found, budgetProblems.budgets_awaited],
  handle: async ({ query: { user, agent, key } }, { ask, clock }) => {
    if ((key === undefined) === (user === undefined && agent === undefined)) {
      throw problemError(httpProblems.validation_failed, 'Name a user or an agent, or else a key.');
    }
    const found = key === undefined ? undefined : await ask(apiKeys).get(key);
    const named = { ...(user && { user: canonicalUser(user) }), ...(agent && { agent }) };
    const limits = await limitsOf(ask, found ? { key: found.id } : named);
    const hasExpired = found !== undefined && found.expiresAtMs <= clock.wallMs();
    const denial = hasExpired
      ? 'The API key has expired.'
      : await killDenial(ask, found ?? named, limits.teams);
    return { status: 200, info: denial === undefined ? limits : { ...limits, denial } };
  },
});

export const limitRoutes = [getOwnLimits, getLimits];
