/**
 * Creating, changing, rotating, listing and revoking API keys. No route accepts a key as its
 * credential.
 */

import { array, optional } from 'superstruct';
import { httpProblems } from '#http/problems/problems.js';
import { BY_KEY, paging } from '#http/routes/paging.js';
import {
  asAdmin,
  defineRoute,
  onlyUser,
  type RouteCaller,
  type RouteContext,
  requirePermanentAdmin,
  temporaryRoles,
} from '#http/routes/route.js';
import { type Info, infoOf } from '#http/schema/info.js';
import {
  fields,
  instant,
  integerBetween,
  listOf,
  name,
  nameWithText,
  textLike,
  userName,
  word,
  yesOrNo,
} from '#http/schema/schema.js';
import { LISTED_MODELS_MAX, MODEL_PATTERN } from '#policy/files/teams-file.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { Ask } from '#runtime/actors/contract.js';
import { toFailure } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import { agents } from '../agents/contract.js';
import { budgets } from '../budgets/contract.js';
import { budgetOfKey } from '../budgets/key-subjects.js';
import { budgetProblems } from '../budgets/problems.js';
import { AMOUNT_MAX } from '../budgets/schemas.js';
import { catalogs } from '../catalog/contract.js';
import { devices } from '../devices/contract.js';
import { deviceProblems } from '../devices/problems.js';
import { directoryProblems } from '../directory/problems.js';
import type { KnowsUser, ListCreated, UserSources } from '../directory/receipt.js';
import type { ListUsers } from '../directory/required-routes.js';
import { sessions } from '../sessions/contract.js';
import { restrictingPart } from './change.js';
import { type ApiKey, apiKeys, type ChangeKey, type KnownKey } from './contract.js';
import { applyLimit, checkedLimit, findKeyBudget } from './key-limit.js';
import { requireMayIssue } from './may-issue.js';
import { MODEL_AUDIENCE, requireOwnAudiences } from './own-audiences.js';
import { apiKeyProblems } from './problems.js';
import {
  apiKey,
  changedApiKey,
  createdApiKey,
  defaultKeyLimit,
  keyBudget,
  listedApiKey,
  OVERLAP_SECONDS_DEFAULT,
  OVERLAP_SECONDS_MAX,
  TTL_SECONDS_DEFAULT,
  TTL_SECONDS_MAX,
} from './schemas.js';
import { ENDS_OLD_SECRET, modelWarnings } from './warnings.js';

const AUDIENCES_MAX = 32;

const audience = textLike(
  /^(?:halo:gateway|halo:egress|https?:\/\/[!-~]{1,180}\/mcp\/\w[\w.-]{0,62})$/,
  'halo:gateway, halo:egress, or the URL of an MCP server at a gateway',
  `What the key can call. Default: \`${MODEL_AUDIENCE}\`, for models.`,
);

const modelList = listOf(
  textLike(
    MODEL_PATTERN,
    'a model’s name or a pattern such as claude-haiku-*',
    'A pattern of the models that the key may call. `*` alone allows all.',
  ),
  1,
  LISTED_MODELS_MAX,
);
const byId = fields({ id: name('The key ID.') });

const createKey = defineRoute({
  operationId: 'createApiKey',
  summary: 'Create an API key for gateway calls; users who may enroll devices create their own',
  method: 'POST',
  path: '/api/v1/api-keys',
  callers: ['session', 'admin'],
  repeat: 'numbered',
  fencing: 'grant',
  body: {
    struct: fields({
      user: userName(),
      name: apiKey.schema.name,
      ttlSeconds: optional(integerBetween(1, TTL_SECONDS_MAX, 'Lifetime.', TTL_SECONDS_DEFAULT)),
      audiences: optional(listOf(audience, 1, AUDIENCES_MAX)),
      postureExempt: optional(apiKey.schema.postureExempt),
      models: optional(modelList),
      limit: optional(
        integerBetween(
          0,
          AMOUNT_MAX,
          'Its limit in the first money budget with `per: key` that covers every model, in ' +
            'millionths of a US dollar. Only an administrator can exceed that budget’s own.',
        ),
      ),
    }),
    example: { user: 'ann@example.com', name: 'nightly-report' },
  },
  answers: [{ status: 201, description: 'The key, with its secret.', body: createdApiKey }],
  problems: [
    apiKeyProblems.api_key_audience_denied,
    apiKeyProblems.api_key_budget_missing,
    apiKeyProblems.api_key_limit_reached,
    budgetProblems.budgets_awaited,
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
    const { name, models, limit: wantedLimit } = call.body;
    const isAdmin = onlyUser(call.caller) === undefined;
    const limit =
      wantedLimit === undefined ? undefined : await checkedLimit(ask, wantedLimit, isAdmin);
    const wanted = { user, name, ttlSeconds, audiences, postureExempt, models, ...asAdmin(call) };
    const warnings = await warningsOn(ask, user, models);
    const created = await ask(apiKeys).create(wanted);
    if (limit !== undefined) await applyLimit(ask, created.id, limit, wanted.by);
    return { status: 201, info: withWarnings(created, warnings) };
  },
});

const rotateKey = defineRoute({
  operationId: 'rotateApiKey',
  summary: 'Give an API key a new secret and expiry; its name, limit and usage continue',
  method: 'POST',
  path: '/api/v1/api-keys/{id}/rotate',
  callers: ['session', 'admin'],
  repeat: 'numbered',
  fencing: 'grant',
  versionedAs: 'key',
  pathParameters: byId,
  body: {
    struct: fields({
      ttlSeconds: optional(
        integerBetween(1, TTL_SECONDS_MAX, 'Lifetime. Default: its current one.'),
      ),
      overlapSeconds: optional(
        integerBetween(
          0,
          OVERLAP_SECONDS_MAX,
          'How long the old secret works, but not past its own expiry.',
          OVERLAP_SECONDS_DEFAULT,
        ),
      ),
      models: optional(modelList),
    }),
    example: { overlapSeconds: 3_600 },
    optional: true,
  },
  answers: [{ status: 200, description: 'The key, with its new secret.', body: createdApiKey }],
  problems: [
    apiKeyProblems.api_key_not_found,
    deviceProblems.self_enrollment_denied,
    directoryProblems.user_inactive,
    httpProblems.permanent_role_needed,
    idempotencyProblems.replay_superseded,
  ],
  handle: async (call, { ask }) => {
    const { caller } = call;
    const { ttlSeconds, models, overlapSeconds = OVERLAP_SECONDS_DEFAULT } = call.body;
    const { id, user, postureExempt, oldSecret, rotatedAtMs, needsSecret } = await ask(apiKeys).get(
      call.path.id,
    );
    if ((onlyUser(caller) ?? user) !== user) throw problemError(apiKeyProblems.api_key_not_found);
    await requireMayCreate(caller, user, postureExempt, ask);
    const isTemporary = temporaryRoles(caller).temporary?.adminUntilMs !== undefined;
    const ofUser = isTemporary ? user : onlyUser(caller);
    const wanted = { id, ofUser, ttlSeconds, overlapSeconds, models, ...asAdmin(call) };
    const warnings = await warningsOn(ask, user, models);
    const rotated = await ask(apiKeys).rotate(wanted);
    // A repeated request finds its own old secret, which it leaves as it is.
    const isRepeated = rotated.rotatedAtMs === rotatedAtMs;
    if (oldSecret !== undefined && !needsSecret && !isRepeated) warnings.push(ENDS_OLD_SECRET);
    return { status: 200, info: withWarnings(rotated, warnings) };
  },
});

const keyChange = fields({
  name: optional(nameWithText('What the key is for.')),
  models: optional(modelList),
  expiresAt: optional(instant('When it stops working, within 366 days.')),
  onlyRestricts: optional(yesOrNo('Ignores what would widen or extend the key. For a restore.')),
});

const changeKey = defineRoute({
  operationId: 'changeApiKey',
  summary: 'Change an API key’s name, models or expiry; only administrators widen or extend it',
  method: 'POST',
  path: '/api/v1/api-keys/{id}/change',
  callers: ['session', 'admin'],
  repeat: 'safe',
  fencing: 'mixed',
  versionedAs: 'key',
  pathParameters: byId,
  body: { struct: keyChange, example: { models: ['claude-haiku-*'] } },
  answers: [{ status: 200, description: 'The key. Its secret stays.', body: changedApiKey }],
  problems: [apiKeyProblems.api_key_not_found],
  handle: async (call, { ask }) => {
    const { caller } = call;
    const change = infoOf(keyChange)(call.body);
    const { name, models, expiresAtMs, onlyRestricts } = change;
    if ([name, models, expiresAtMs].every((value) => value === undefined)) {
      throw problemError(httpProblems.validation_failed, 'Give a name, models or expiresAt.');
    }
    const key = await ask(apiKeys).get(call.path.id);
    const { id, user } = key;
    if ((onlyUser(caller) ?? user) !== user) throw problemError(apiKeyProblems.api_key_not_found);
    const isTemporary = temporaryRoles(caller).temporary?.adminUntilMs !== undefined;
    const ofUser = isTemporary ? user : onlyUser(caller);
    if (onlyRestricts && ofUser !== undefined) throw problemError(httpProblems.role_missing);
    const warnings = await warningsOn(ask, user, models);
    const changed = await changeOrRestrict(ask, key, { id, ofUser, ...change, ...asAdmin(call) });
    return { status: 200, info: withWarnings(changed, warnings) };
  },
});

/** Applies a change. If it is too late to widen the key, what it takes away still applies. */
async function changeOrRestrict(ask: Ask, key: ApiKey, change: ChangeKey): Promise<ApiKey> {
  try {
    return await ask(apiKeys).change(change);
  } catch (error) {
    if (toFailure(error).failure !== idempotencyProblems.late_request.code) throw error;
    // This write has no idempotency key, or a repetition would get its response and add nothing.
    const { id, ofUser, by, version } = change;
    const restriction = restrictingPart(key, change);
    if (restriction !== undefined) {
      await ask(apiKeys).change({ id, ofUser, by, ...(version && { version }), ...restriction });
    }
    throw error;
  }
}

const lowerKeyLimit = defineRoute({
  operationId: 'lowerApiKeyLimit',
  summary: 'Permanently lower an API key’s limit; users can lower that of their own keys',
  method: 'POST',
  path: '/api/v1/api-keys/{id}/lower-limit',
  callers: ['session', 'admin'],
  repeat: 'safe',
  fencing: 'removal',
  pathParameters: byId,
  body: {
    struct: fields({ limit: integerBetween(0, AMOUNT_MAX, 'In millionths of a US dollar.') }),
    example: { limit: 10_000_000 },
  },
  answers: [
    {
      status: 200,
      description: 'The key’s limit and usage.',
      body: fields({ limit: keyBudget.schema.limit, used: keyBudget.schema.used }),
    },
  ],
  problems: [
    apiKeyProblems.api_key_not_found,
    apiKeyProblems.api_key_budget_missing,
    budgetProblems.budgets_awaited,
  ],
  handle: async (call, { ask }) => {
    const { limitedIn } = await ask(apiKeys).get(call.path.id);
    const budget = budgetOfKey(await ask(budgets).list(), limitedIn);
    const key = { id: call.path.id, ofUser: onlyUser(call.caller), budget: budget?.name };
    const { limit, used } = await ask(apiKeys).lowerLimit({
      ...key,
      ...call.body,
      ...asAdmin(call),
    });
    return { status: 200, info: { limit, used } };
  },
});

async function warningsOn(
  ask: Ask,
  user: string,
  models: readonly string[] | undefined,
): Promise<string[]> {
  if (models === undefined) return [];
  return modelWarnings(models, await ask(catalogs).list(), await ask(agents).teams({ user }));
}

function withWarnings<Key>(key: Key, warnings: readonly string[]): Key {
  return warnings.length === 0 ? key : { ...key, warnings };
}

const lostRotation = fields({
  rotatedAt: instant('When the rotation happened.'),
  expiresAt: instant('The expiry that it gave the key.'),
  oldSecretExpiresAt: optional(instant('The end of its overlap. Default: it had none.')),
  models: optional(modelList),
});

const repeatRotation = defineRoute({
  operationId: 'repeatApiKeyRotation',
  summary: 'End the secrets that a rotation had replaced before a restore lost it',
  method: 'POST',
  path: '/api/v1/api-keys/{id}/repeat-rotation',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  pathParameters: byId,
  body: {
    struct: lostRotation,
    example: { rotatedAt: '2026-01-31T12:00:00Z', expiresAt: '2026-05-01T12:00:00Z' },
  },
  answers: [{ status: 200, description: 'The key, without a secret.', body: apiKey }],
  problems: [apiKeyProblems.api_key_not_found, httpProblems.permanent_role_needed],
  handle: async (call, { ask }) => {
    requirePermanentAdmin(call.caller);
    const lost = { ...call.path, ...infoOf(lostRotation)(call.body), ...asAdmin(call) };
    return { status: 200, info: await ask(apiKeys).repeatRotation(lost) };
  },
});

/** Rejects unless the caller may issue a secret for this user. */
async function requireMayCreate(
  caller: RouteCaller,
  user: string,
  isExempt: boolean,
  ask: RouteContext['ask'],
): Promise<void> {
  if (caller.kind !== 'person') return;
  const isOwn = caller.user === user && !isExempt;
  let mayEnroll = false;
  if (isOwn) {
    const { groups = [] } = (await ask(sessions).get(caller.session)) ?? {};
    mayEnroll = (await ask(devices).selfEnrollment({ user, groups })).maxDevices !== undefined;
  }
  requireMayIssue(caller, { isOwn, mayEnroll });
}

const pages = paging('API keys', BY_KEY);

/**
 * Adds usage to a page of keys. It is injected, because the module with the call totals depends on
 * this one.
 */
export type AddUsage = (
  ask: Ask,
  keys: readonly KnownKey[],
) => Promise<Info<typeof listedApiKey>[]>;

const listKeys = (withUsage: AddUsage) =>
  defineRoute({
    operationId: 'listApiKeys',
    summary: 'List API keys; a user without a role sees only their own',
    method: 'GET',
    path: '/api/v1/api-keys',
    callers: ['session', 'viewer'],
    worksWithoutPolicy: true,
    query: fields({
      ...pages.query,
      user: optional(userName()),
      search: optional(name('Only keys whose name, user or ID contains this, in any letter case.')),
      with: optional(word(['usage'], 'Adds each key’s last use, spend and budget.')),
    }),
    answers: [
      {
        status: 200,
        description: 'One page. Expired keys are listed for 30 days, and revoked ones not at all.',
        body: fields({
          items: array(listedApiKey),
          budget: optional(defaultKeyLimit),
          ...pages.next,
        }),
      },
    ],
    problems: [budgetProblems.budgets_awaited, httpProblems.stale],
    handle: async ({ query, caller }, { ask }) => {
      const { limit, after = '' } = pages.parse(query);
      const own = caller.kind === 'person' && caller.roles.length === 0 ? caller.user : undefined;
      const user = query.user === undefined ? own : canonicalUser(query.user);
      if (own !== undefined && user !== own) {
        throw problemError(httpProblems.role_missing, 'Other users’ keys require the role viewer.');
      }
      const found = await ask(apiKeys).list({
        user,
        search: query.search,
        after,
        limit: limit + 1,
      });
      const page = pages.pageOf(found, limit, ({ id }) => id);
      if (query.with === undefined) return { status: 200, info: page };
      const [items, defined] = await Promise.all([withUsage(ask, page.items), findKeyBudget(ask)]);
      const budget = defined && { period: defined.period, limit: defined.limit };
      return { status: 200, info: { ...page, items, ...(budget && { budget }) } };
    },
  });

const revokeKey = defineRoute({
  operationId: 'revokeApiKey',
  summary: 'Permanently revoke an API key on every replica; users can revoke their own',
  method: 'DELETE',
  path: '/api/v1/api-keys/{id}',
  callers: ['session', 'admin'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  pathParameters: byId,
  answers: [{ status: 200, description: 'The revoked key.', body: apiKey }],
  problems: [apiKeyProblems.api_key_not_found],
  handle: async (call, { ask }) => {
    const key = { id: call.path.id, ofUser: onlyUser(call.caller) };
    return { status: 200, info: await ask(apiKeys).revoke({ ...key, ...asAdmin(call) }) };
  },
});

/** Lists the keys whose secret a user received, for the receipt of their deprovisioning. */
export const apiKeysCreatedBy: ListCreated = (ask, user) => ask(apiKeys).createdBy(user);

export const keysOfUser: UserSources['keys'] = {
  held: (ask, user) => ask(apiKeys).heldBy(user),
  ended: (ask, user) => ask(apiKeys).endedOf(user),
};

/** Whether the user has or had a key. A key needs no sign-in, so it can be a user’s only trace. */
export const knownByKeys: KnowsUser = async (ask, user) => {
  const [working, ended] = await Promise.all([
    ask(apiKeys).list({ user, after: '', limit: 1 }),
    ask(apiKeys).endedOf(user),
  ]);
  return working.length > 0 || ended.length > 0;
};

export const unprovisionedWithKeys: ListUsers = (ask) => ask(apiKeys).unprovisioned();

export function apiKeyRoutes(withUsage: AddUsage) {
  return [
    createKey,
    changeKey,
    lowerKeyLimit,
    rotateKey,
    repeatRotation,
    listKeys(withUsage),
    revokeKey,
  ];
}
