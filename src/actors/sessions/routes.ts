/** Routes that list and end sessions. Users need no role for their own sessions. */

import { array, optional } from 'superstruct';
import { roleMissing } from '#http/callers/caller-kinds.js';
import { BY_EPOCH_POSITION, cursorInvalid, paging } from '#http/routes/paging.js';
import { asAdmin, defineRoute, onlyUser, type RouteCaller } from '#http/routes/route.js';
import { fields, integerBetween, name, userName } from '#http/schema/schema.js';
import { fieldProblem } from '#http/schema/validation.js';
import type { Ask } from '#runtime/actors/contract.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import { directory } from '../directory/contract.js';
import type { CountEnded, KnowsUser } from '../directory/receipt.js';
import type { ListUsers } from '../directory/required-routes.js';
import { sessions } from './contract.js';
import { sessionProblems } from './problems.js';
import { EXTENSION_SECONDS_MAX, extendedSignIns, revokedSessions, session } from './schemas.js';

const pages = paging('Sessions', BY_EPOCH_POSITION);

const listSessions = defineRoute({
  operationId: 'listSessions',
  summary: 'List active sessions',
  method: 'GET',
  path: '/api/v1/sessions',
  callers: ['session', 'admin'],
  query: fields({ ...pages.query, user: optional(userName()) }),
  answers: [
    {
      status: 200,
      description: 'One page.',
      body: fields({ items: array(session), ...pages.next }),
    },
  ],
  caching: 'private-entity-tag',
  handle: async (call, { ask }) => {
    const user = targetUser(call.caller, call.query.user);
    const { limit, after: from } = pages.parse(call.query);
    if (from?.id !== undefined) throw cursorInvalid();
    const request = { limit, after: from?.after ?? 0, ...(user === undefined ? {} : { user }) };
    const { items, next, epoch } = await ask(sessions).list(request);
    if (from !== undefined && from.epoch !== epoch) throw cursorInvalid();
    const last = next === undefined ? undefined : { epoch, after: next };
    const own = call.caller.kind === 'person' ? call.caller.session : undefined;
    const marked = items.map((one) => (one.id === own ? { ...one, current: true } : one));
    return { status: 200, info: { items: marked, next: pages.nextOf(last) } };
  },
});

const revokeSessions = defineRoute({
  operationId: 'revokeSessions',
  summary: 'End one session or all of a user’s; the user can sign in again',
  method: 'POST',
  path: '/api/v1/sessions/revoke',
  callers: ['session', 'admin'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  body: {
    struct: fields({
      user: optional(userName()),
      sessionId: optional(name('The ID of a single session.')),
    }),
    example: { user: 'ann' },
  },
  answers: [
    {
      status: 200,
      description: 'The result of the revocation.',
      body: revokedSessions,
    },
  ],
  problems: [sessionProblems.session_not_found],
  handle: async (call, { ask }) => {
    const { user, sessionId: id } = call.body;
    if ((user === undefined) === (id === undefined)) {
      throw fieldProblem('body', '/user', 'or `sessionId` is required, but not both');
    }
    const by = asAdmin(call);
    if (id !== undefined) {
      const ofUser = onlyUser(call.caller);
      const own = ofUser === undefined ? {} : { ofUser };
      const { revoked, ref } = await ask(sessions).revoke({ id, ...own, ...by });
      return { status: 200, body: { revoked, ref }, ...(ref === undefined ? {} : { ref }) };
    }
    const target = targetUser(call.caller, user) ?? '';
    const { ref } = await ask(directory).signOut({ user: target, ...by });
    // Count after the commit, so that a concurrent sign-in is either counted or newer.
    const revoked = await ask(sessions).signedOutOf(target);
    return { status: 200, body: { revoked, ref }, ref };
  },
});

const extendSignIns = defineRoute({
  operationId: 'extendSignIns',
  summary: 'Let devices work without a new sign-in, such as while the identity provider is down',
  method: 'POST',
  path: '/api/v1/sessions/extend',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'mixed',
  versionedAs: 'sign-ins',
  body: {
    struct: fields({
      seconds: integerBetween(
        0,
        EXTENSION_SECONDS_MAX,
        'From now. It replaces an earlier extension.',
      ),
      reason: name('Human-readable reason.'),
    }),
    example: { seconds: DAY_SECONDS, reason: 'The identity provider is down.' },
  },
  answers: [{ status: 200, description: 'The extension.', body: extendedSignIns }],
  handle: async (call, { ask }) => {
    const { seconds, reason } = call.body;
    const input = { ms: seconds * 1_000, reason, ...asAdmin(call) };
    return { status: 200, info: { untilMs: await ask(sessions).extendSignIns(input) } };
  },
});

/**
 * Returns the user whom a request addresses. Only administrators may name another than themselves.
 */
function targetUser(caller: RouteCaller, user: string | undefined): string | undefined {
  const only = onlyUser(caller);
  if (only === undefined) return user;
  if (user !== undefined && user !== only) throw roleMissing('admin');
  return only;
}

/** Counts the sessions that a deprovisioning ended, for its receipt. */
export const countEndedSessions: CountEnded = (ask, user) => ask(sessions).endedOf(user);

/** Whether a user has a stored session, for the `known` field of a user. */
export const knownBySessions: KnowsUser = (ask, user) => ask(sessions).knows(user);

/** Binds every name that has a stored session, so that a relink misses none. */
export async function seedSessionBindings(ask: Ask): Promise<void> {
  let hasMore = true;
  while (hasMore) hasMore = await ask(sessions).seedBindings();
}

/** Lists the users who have sessions, and whom SCIM has not provisioned. */
export const unprovisionedWithSessions: ListUsers = (ask) => ask(sessions).unprovisioned();

export const sessionRoutes = [listSessions, revokeSessions, extendSignIns];
