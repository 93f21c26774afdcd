/** Routes accept exactly the caller kinds that they list, and report errors in their dialect. */
import t from 'tap';
import { SESSION_COOKIE } from '#http/callers/user-callers.js';
import type { Dialect } from '#http/routes/dialect.js';
import { openApiDocument } from '#http/routes/openapi.js';
import { defineRoute, type Route } from '#http/routes/route.js';
import { call, type Sent } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  GATEWAY_TOKEN,
  SESSIONS,
  startFront,
} from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

function route(name: string, callers: Route['callers'], dialect?: Dialect): Route {
  return defineRoute({
    operationId: name,
    summary: 'Returns the kind of the caller',
    method: 'GET',
    path: `/${name}`,
    callers,
    ...(dialect && { dialect }),
    answers: [{ status: 200, description: 'The kind.' }],
    handle: ({ caller }) => ({ status: 200, body: { kind: caller.kind } }),
  });
}

const CALLERS: readonly Sent[] = [
  { bearer: ADMIN_TOKEN },
  { bearer: GATEWAY_TOKEN },
  { bearer: CREDENTIAL },
  { headers: { cookie: `${SESSION_COOKIE}=${SESSIONS.get('none')}` } },
];
const UNKNOWN = 'token_unknown';
/** The result for an admin token, a gateway, a device and a user without roles. */
const EXPECTED: readonly (readonly [Route['callers'], string[]])[] = [
  [['anyone'], ['none', 'none', 'none', 'none']],
  [['session'], [UNKNOWN, UNKNOWN, UNKNOWN, 'person']],
  [
    ['session', 'viewer'],
    ['admin', UNKNOWN, UNKNOWN, 'person'],
  ],
  [['gateway'], [UNKNOWN, 'gateway', UNKNOWN, 'credential_missing']],
  [
    ['session', 'device'],
    [UNKNOWN, UNKNOWN, 'device', 'person'],
  ],
  [
    ['gateway', 'device', 'admin'],
    ['admin', 'gateway', 'device', 'role_missing'],
  ],
];

t.test('a route accepts only the caller kinds that it lists', async (t) => {
  const routes = EXPECTED.map(([callers]) => route(callers.join('-'), callers));
  const front = await startFront({ routes });
  t.teardown(() => front.close());
  for (const [callers, expected] of EXPECTED) {
    const path = `/${callers.join('-')}`;
    const responses = await Promise.all(CALLERS.map((sent) => call(front.url, 'GET', path, sent)));
    t.strictSame(
      responses.map(({ json }) => json.kind ?? json.code),
      expected,
      path,
    );
  }
});

t.test('a dialect formats the errors of its own route only', async (t) => {
  const dialect: Dialect = {
    mediaType: 'application/json',
    problem: ({ code }) => ({ status: 400, body: { error: code } }),
  };
  const routes = [route('other', ['gateway'], dialect), route('usual', ['gateway'])];
  const front = await startFront({ routes });
  t.teardown(() => front.close());
  matches(t, await call(front.url, 'GET', '/other'), {
    status: 400,
    headers: { 'content-type': 'application/json' },
    json: { error: 'credential_missing' },
  });
  t.strictSame((await call(front.url, 'PUT', '/other')).json, { error: 'method_not_allowed' });
  matches(t, await call(front.url, 'GET', '/usual'), {
    status: 401,
    json: { code: 'credential_missing' },
  });
  const { paths } = openApiDocument({ routes, authentications: [] }, '0') as Record<string, any>;
  const { responses } = paths['/other'].get;
  t.strictSame(Object.keys(responses), ['200', '400']);
  t.strictSame(Object.keys(responses[400].content), ['application/json']);
});
