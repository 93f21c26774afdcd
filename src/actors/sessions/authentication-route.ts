/**
 * Describes the endpoint that authenticates a user's session, for the OpenAPI document and the list
 * of errors. It has no handler here: proxies call it for every request, so `http/forward-auth/`
 * serves it on a faster path.
 */

import { enums, optional } from 'superstruct';
import { SERVER_PROBLEMS } from '#http/forward-auth/server-problems.js';
import type { AuthenticationRoute } from '#http/routes/route.js';
import { fields, opaque } from '#http/schema/schema.js';
import { sessionProblems } from './problems.js';
import { allowedSession } from './schemas.js';

/** The second path serves Envoy's HTTP ext_authz, which appends the original request's path. */
export const SESSION_AUTHENTICATION_PATHS = [
  '/api/v1/auth/session',
  '/api/v1/auth/session/*',
] as const;

const ENCODED = 'UTF-8, with the percent sign and bytes outside visible ASCII percent-encoded.';

export const sessionAuthentication: AuthenticationRoute = {
  operationId: 'authenticateSession',
  summary: 'Authenticate a user’s session (forward auth); accepts any method and any subpath',
  path: SESSION_AUTHENTICATION_PATHS[0],
  credential: 'session',
  query: fields({
    group: optional(
      opaque(4_096, 'Comma-separated groups. A user who is in none of them gets 403.'),
    ),
    login: optional(enums(['redirect'])),
  }) as never,
  answer: {
    status: 200,
    description: 'The session’s user, in the body and in the headers.',
    body: allowedSession as never,
  },
  headers: {
    'x-halo-user': `The user name: ${ENCODED}`,
    'x-halo-groups': `Comma-separated groups (commas in names are encoded): ${ENCODED}`,
    'x-halo-roles': 'The user’s Halos roles, comma-separated.',
  },
  redirect: 'With `login=redirect`, replaces 401 for page navigations.',
  problems: [
    sessionProblems.auth_query_invalid,
    sessionProblems.session_missing,
    sessionProblems.session_over,
    sessionProblems.user_killed,
    sessionProblems.group_missing,
    sessionProblems.roles_awaited,
    ...SERVER_PROBLEMS,
  ],
};
