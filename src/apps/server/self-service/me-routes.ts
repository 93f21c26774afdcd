/** Self-service routes: the caller's own identity, budgets and devices. They need no role. */
import { optional } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import { requireMayIssue } from '#actors/api-keys/may-issue.js';
import { devices, type SelfEnrollment } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { listedDevices } from '#actors/devices/routes.js';
import { device, devicePage, devicePages } from '#actors/devices/schemas.js';
import { directoryProblems } from '#actors/directory/problems.js';
import { requests } from '#actors/requests/contract.js';
import { BUDGET_KIND } from '#actors/requests/record.js';
import { duplicateRefusal } from '#actors/requests/routes.js';
import { type SessionInfo, sessions } from '#actors/sessions/contract.js';
import { sessionProblems } from '#actors/sessions/problems.js';
import {
  administrator,
  asAdmin,
  defineRoute,
  type RouteCaller,
  requirePermanentAdmin,
  rolesOf,
  type UserCaller,
} from '#http/routes/route.js';
import type { Info } from '#http/schema/info.js';
import { fields, name, opaque, time } from '#http/schema/schema.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import { refusalsOf } from '#runtime/refusal.js';
import { idempotencyProblems } from '#storage/writes/idempotency-problems.js';
import { ownBudgets } from './own-budgets.js';
import { me } from './schemas.js';

type Me = Info<typeof me>;

const TOKEN_TTL_SECONDS = 600;
const TOKEN_LENGTH_MAX = 256;
const GRANTS_MAX = 500;
const NO_ENROLLMENT: SelfEnrollment = { allowed: false, reason: 'disabled', devices: 0 };

export function userOf(caller: RouteCaller): UserCaller {
  if (caller.kind !== 'person') throw new Error('the route accepts callers other than sessions');
  return caller;
}

export async function sessionOf(ask: Ask, caller: UserCaller): Promise<SessionInfo> {
  const session = await ask(sessions).get(caller.session);
  if (session === null) throw problemError(sessionProblems.session_over);
  return session;
}

async function accessOf(ask: Ask, caller: UserCaller): Promise<Partial<Me>> {
  const { user, roles, temporary } = caller;
  const [session, grants, pending, offers, own, leads, signInDueAtMs] = await Promise.all([
    sessionOf(ask, caller),
    ask(requests).list({ user, status: 'approved', after: '', limit: GRANTS_MAX }),
    ask(requests).list({ user, status: 'pending', after: '', limit: GRANTS_MAX }),
    ask(requests).offers(),
    ownBudgets(ask, { user }),
    ask(agents).ledTeams(user),
    ask(agents).signInDue(user),
  ]);
  const { groups } = session;
  const enrollment = await ask(devices).selfEnrollment({ user, groups });
  const waiting =
    leads.length > 0 && (await ask(requests).pendingForLead({ lead: user, teams: leads }));
  const permanentRoles = [...(temporary?.permanent ?? roles)];
  const requestRefusals = (kind: string, item: string) => {
    const earlier = pending.find((one) => one.kind === kind && one.item === item);
    return earlier && { refusals: { request: duplicateRefusal(earlier) } };
  };
  const mayEnroll = enrollment.maxDevices !== undefined;
  const refusals = refusalsOf({
    editPolicy: () => requirePermanentAdmin(caller),
    issueOwnKey: () => requireMayIssue(caller, { isOwn: true, mayEnroll }),
    issueAnyKey: () => requireMayIssue(caller, { isOwn: false, mayEnroll }),
  });
  return {
    kind: 'user',
    permanentRoles,
    groups,
    session,
    grants,
    requestable: offers.map((one) => ({ ...one, ...requestRefusals(one.kind, one.item) })),
    budgets: own.map((one) => ({ ...one, ...requestRefusals(BUDGET_KIND, one.budget.name) })),
    leads,
    ...(waiting && { waitingForLead: waiting.length }),
    ...(signInDueAtMs !== null && { signInDueAtMs }),
    enrollment,
    refusals,
  };
}

const getMe = defineRoute({
  operationId: 'getMe',
  summary: 'Get the caller’s identity, roles, grants, budgets and requestable access',
  method: 'GET',
  path: '/api/v1/me',
  callers: ['session', 'viewer'],
  worksWithoutPolicy: true,
  answers: [
    { status: 200, description: 'The caller. For an admin token, most lists are empty.', body: me },
  ],
  caching: 'private-entity-tag',
  handle: async ({ caller }, { ask, status }) => {
    const { version, demo = false } = await status();
    const roles = [...rolesOf(caller)];
    const info: Me = {
      kind: 'token',
      name: administrator(caller).id,
      roles,
      permanentRoles: roles,
      groups: [],
      grants: [],
      budgets: [],
      requestable: [],
      enrollment: NO_ENROLLMENT,
      ...(caller.kind === 'person' ? await accessOf(ask, caller) : {}),
      demo,
      version,
    };
    return { status: 200, info };
  },
});

const listOwnDevices = defineRoute({
  operationId: 'listOwnDevices',
  summary: 'List the caller’s devices',
  method: 'GET',
  path: '/api/v1/me/devices',
  callers: ['session'],
  query: fields(devicePages.query),
  answers: [{ status: 200, description: 'One page.', body: devicePage }],
  caching: 'private-entity-tag',
  handle: ({ query, caller }, { ask }) => listedDevices(ask, query, { user: userOf(caller).user }),
});

const revokeOwnDevice = defineRoute({
  operationId: 'revokeOwnDevice',
  summary: 'Permanently revoke one of the caller’s devices',
  method: 'POST',
  path: '/api/v1/me/devices/{id}/revoke',
  callers: ['session'],
  repeat: 'safe',
  fencing: 'removal',
  pathParameters: fields({ id: name('The device ID.') }),
  body: {
    struct: fields({ reason: optional(name('The reason; it is recorded in the audit log.')) }),
    example: { reason: 'Replaced by a new laptop.' },
    optional: true,
  },
  answers: [{ status: 200, description: 'The revoked device.', body: device }],
  problems: [deviceProblems.device_not_found],
  handle: async (call, { ask }) => {
    const { reason = 'Revoked by its user.' } = call.body;
    const own = { id: call.path.id, ofUser: userOf(call.caller).user };
    return { status: 200, info: await ask(devices).revoke({ ...own, reason, ...asAdmin(call) }) };
  },
});

const mintOwnToken = defineRoute({
  operationId: 'mintOwnEnrollmentToken',
  summary: 'Issue an enrollment token for the caller, if `portal.yaml` allows it',
  method: 'POST',
  path: '/api/v1/me/enrollment-tokens',
  callers: ['session'],
  repeat: 'numbered',
  fencing: 'grant',
  body: { struct: fields({}), example: {}, optional: true },
  answers: [
    {
      status: 201,
      description: 'The token. It is shown only once and is valid for ten minutes.',
      body: fields({
        token: opaque(TOKEN_LENGTH_MAX, 'The enrollment token.'),
        expiresAt: time('When the token expires.'),
      }),
    },
  ],
  problems: [
    deviceProblems.self_enrollment_denied,
    deviceProblems.device_limit_reached,
    directoryProblems.user_inactive,
    idempotencyProblems.replay_superseded,
  ],
  handle: async (call, { ask }) => {
    const { user, groups } = await sessionOf(ask, userOf(call.caller));
    const { allowed, maxDevices } = await ask(devices).selfEnrollment({ user, groups });
    if (maxDevices === undefined) throw problemError(deviceProblems.self_enrollment_denied);
    if (!allowed) throw problemError(deviceProblems.device_limit_reached);
    const request = { user, maxDevices, ttlSeconds: TOKEN_TTL_SECONDS, ...asAdmin(call) };
    return { status: 201, info: await ask(devices).mintToken(request) };
  },
});

export const meRoutes = [getMe, listOwnDevices, revokeOwnDevice, mintOwnToken];
