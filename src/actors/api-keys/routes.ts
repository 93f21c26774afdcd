/** Creating, listing and revoking API keys. No route accepts a key as its credential. */
import { array, optional } from 'superstruct';
import { httpProblems } from '#http/problems/problems.js';
import { BY_KEY, paging } from '#http/routes/paging.js';
import {
  asAdmin,
  defineRoute,
  onlyUser,
  type Route,
  type RouteCaller,
  type RouteContext,
  requirePermanentAdmin,
} from '#http/routes/route.js';
import { fields, integerBetween, listOf, name, textLike, userName } from '#http/schema/schema.js';
import { mayActAs } from '#identity/roles.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import { devices } from '../devices/contract.js';
import { deviceProblems } from '../devices/problems.js';
import { directoryProblems } from '../directory/problems.js';
import type { CountEnded, KnowsUser, ListCreated } from '../directory/receipt.js';
import type { ListUsers } from '../directory/required-routes.js';
import { sessions } from '../sessions/contract.js';
import { apiKeys } from './contract.js';
import { MODEL_AUDIENCE, requireOwnAudiences } from './own-audiences.js';
import { apiKeyProblems } from './problems.js';
import { apiKey, createdApiKey, TTL_SECONDS_DEFAULT, TTL_SECONDS_MAX } from './schemas.js';

const AUDIENCES_MAX = 32;

const audience = textLike(
  /^(?:halo:gateway|halo:egress|https?:\/\/[!-~]{1,180}\/mcp\/\w[\w.-]{0,62})$/,
  'halo:gateway, halo:egress, or the URL of an MCP server at a gateway',
  `What the key can call. Default: \`${MODEL_AUDIENCE}\`, for models.`,
);

const createKey = defineRoute({
  operationId: 'createApiKey',
  summary: 'Create an API key for gateway calls; users who may enroll devices create their own',
  method: 'POST',
  path: '/api/v1/api-keys',
  callers: ['session', 'admin'],
  body: {
    struct: fields({
      user: userName(),
      name: apiKey.schema.name,
      ttlSeconds: optional(integerBetween(1, TTL_SECONDS_MAX, 'Lifetime.', TTL_SECONDS_DEFAULT)),
      audiences: optional(listOf(audience, 1, AUDIENCES_MAX)),
      postureExempt: optional(apiKey.schema.postureExempt),
    }),
    example: { user: 'ann@example.com', name: 'nightly-report' },
  },
  answers: [{ status: 201, description: 'The key, with its secret.', body: createdApiKey }],
  problems: [
    apiKeyProblems.api_key_audience_denied,
    apiKeyProblems.api_key_limit_reached,
    deviceProblems.self_enrollment_denied,
    directoryProblems.user_inactive,
    httpProblems.permanent_role_needed,
    idempotencyProblems.replay_superseded,
  ],
  handle: async (call, { ask }) => {
    const { ttlSeconds = TTL_SECONDS_DEFAULT, postureExempt = false } = call.body;
    const user = canonicalUser(call.body.user);
    const audiences = [...new Set(call.body.audiences ?? [MODEL_AUDIENCE])];
    await requireMayCreate(call.caller, user, postureExempt, ask);
    if (call.caller.kind === 'person' && call.caller.user === user) {
      await requireOwnAudiences(ask, user, audiences);
    }
    const wanted = { user, name: call.body.name, ttlSeconds, audiences, postureExempt };
    return { status: 201, view: await ask(apiKeys).create({ ...wanted, ...asAdmin(call) }) };
  },
});

/** A temporary admin role does not count, because the key would outlast the role. */
async function requireMayCreate(
  caller: RouteCaller,
  user: string,
  isExempt: boolean,
  ask: RouteContext['ask'],
): Promise<void> {
  if (caller.kind !== 'person') return;
  const isOwn = caller.user === user && !isExempt;
  if (isOwn) {
    const { groups = [] } = (await ask(sessions).get(caller.session)) ?? {};
    const { maxDevices } = await ask(devices).selfEnrollment({ user, groups });
    if (maxDevices !== undefined) return;
  }
  if (mayActAs(caller.roles, 'admin')) return requirePermanentAdmin(caller);
  if (isOwn) throw problemError(deviceProblems.self_enrollment_denied);
  const detail = 'Only an administrator can create a key for another user, or exempt one.';
  throw problemError(httpProblems.role_missing, detail);
}

const pages = paging('API keys', BY_KEY);

const listKeys = defineRoute({
  operationId: 'listApiKeys',
  summary: 'List API keys; a user without a role sees only their own',
  method: 'GET',
  path: '/api/v1/api-keys',
  callers: ['session', 'viewer'],
  query: fields({ ...pages.query, user: optional(userName()) }),
  answers: [
    {
      status: 200,
      description: 'One page. Expired keys are listed for 30 days, and revoked ones not at all.',
      body: fields({ items: array(apiKey), ...pages.next }),
    },
  ],
  handle: async ({ query, caller }, { ask }) => {
    const { limit, after = '' } = pages.parse(query);
    const own = caller.kind === 'person' && caller.roles.length === 0 ? caller.user : undefined;
    const user = query.user === undefined ? own : canonicalUser(query.user);
    if (own !== undefined && user !== own) throw problemError(httpProblems.role_missing);
    const found = await ask(apiKeys).list({ user, after, limit: limit + 1 });
    return { status: 200, view: pages.pageOf(found, limit, ({ id }) => id) };
  },
});

const revokeKey = defineRoute({
  operationId: 'revokeApiKey',
  summary: 'Permanently revoke an API key on every replica; users can revoke their own',
  method: 'DELETE',
  path: '/api/v1/api-keys/{id}',
  callers: ['session', 'admin'],
  pathParameters: fields({ id: name('The key ID.') }),
  answers: [{ status: 200, description: 'The revoked key.', body: apiKey }],
  problems: [apiKeyProblems.api_key_not_found],
  handle: async (call, { ask }) => {
    const key = { id: call.path.id, ofUser: onlyUser(call.caller) };
    return { status: 200, view: await ask(apiKeys).revoke({ ...key, ...asAdmin(call) }) };
  },
});

/** For the receipt of a deprovisioning. */
export const apiKeysCreatedBy: ListCreated = (ask, user) => ask(apiKeys).createdBy(user);

export const countEndedKeys: CountEnded = (ask, user) => ask(apiKeys).endedOf(user);

/** A key needs no sign-in, so it can be a user's only trace. */
export const knownByKeys: KnowsUser = async (ask, user) => {
  const [working, ended] = await Promise.all([
    ask(apiKeys).list({ user, after: '', limit: 1 }),
    countEndedKeys(ask, user),
  ]);
  return working.length > 0 || ended > 0;
};

export const unprovisionedWithKeys: ListUsers = (ask) => ask(apiKeys).unprovisioned();

export const apiKeyRoutes: readonly Route[] = [createKey, listKeys, revokeKey];
