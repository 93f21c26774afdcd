/** Signed-in users are limited by their roles, and to same-origin requests. */
import t from 'tap';
import { packPerson } from '#actors/sessions/contract.js';
import { ROUTES } from '#apps/server/routes.js';
import type { FrontOptions } from '#apps/server/services.js';
import { SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK } from '#http/callers/user-callers.js';
import { openApiDocument } from '#http/routes/openapi.js';
import type { Route } from '#http/routes/route.js';
import { ROLES, type Role } from '#identity/roles.js';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { systemClock } from '#runtime/time/clock.js';
import { call, type Received } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  DEVICE_ID,
  type Front,
  freshSecret,
  type MockCall,
  NEIGHBOR_SECRET,
  ROOT,
  respondAsDevices,
  respondAsSessions,
  SESSIONS,
  startFront,
  USER,
} from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';
import { goodBody, isDeclared, pathOf } from './fixtures/http-bodies.js';

/** The roles that satisfy each role in a route's list of callers. */
const SATISFYING: Readonly<Record<string, readonly Role[]>> = {
  viewer: ROLES,
  auditor: ['auditor', 'admin'],
  approver: ['approver', 'admin'],
  admin: ['admin'],
};
const allowedRoles = (callers: Route['callers']): readonly Role[] | undefined =>
  callers.map((kind) => SATISFYING[kind]).find((roles) => roles !== undefined);
const ROLE_ROUTES = ROUTES.filter(({ callers }) => allowedRoles(callers) !== undefined);
const CHANGING = ROLE_ROUTES.filter(({ method }) => method !== 'GET');
const REVOKE = `/api/v1/devices/${DEVICE_ID}/revoke`;
const OWN_PAGE = { 'sec-fetch-site': 'same-origin' };

/** Options for a server with this public URL. */
function at(publicUrl: string): Partial<FrontOptions> {
  return { publicUrl };
}

function cookieOf(who: Role | 'none', name = SESSION_COOKIE): string {
  return `${name}=${SESSIONS.get(who)}`;
}

function send({ url }: Front, route: Route, headers: Record<string, string>): Promise<Received> {
  const body = goodBody(route);
  const sent = body === undefined ? { headers } : { headers, body };
  return call(url, route.method, pathOf(route), sent);
}

/** Revokes a device as a signed-in administrator. */
function revoke({ url }: Front, headers: Record<string, string>): Promise<Received> {
  const sent = { cookie: cookieOf('admin'), ...headers };
  return call(url, 'POST', REVOKE, { headers: sent, body: { reason: 'lost' } });
}

t.test('each route allows exactly its roles, by session or by token', async (t) => {
  const tokens = new Map(ROLES.map((role) => [role, freshSecret('admin')]));
  const adminTokens = [...tokens].map(([role, token]) => {
    return { name: role, role, digest: digestOf(token) };
  });
  const front = await startFront({ options: { adminTokens } });
  t.teardown(() => front.close());
  for (const route of ROLE_ROUTES) {
    const roles = allowedRoles(route.callers) ?? [];
    for (const role of [...ROLES, 'none'] as const) {
      const ways: Record<string, string>[] = [{ ...OWN_PAGE, cookie: cookieOf(role) }];
      if (role !== 'none') ways.push({ authorization: `Bearer ${tokens.get(role)}` });
      for (const headers of ways) {
        const what = `${route.operationId}: ${role} by ${Object.keys(headers).at(-1)}`;
        const response = await send(front, route, headers);
        const isOwn =
          route.callers.includes('session') &&
          !['revokeSessions', 'endConnection'].includes(route.operationId) &&
          'cookie' in headers;
        if (isOwn || (role !== 'none' && roles.includes(role))) {
          t.ok(isDeclared(route, response), `${what}: ${response.text.slice(0, 99)}`);
        } else {
          const detail = `This operation requires the role ${roles[0]}.`;
          matches(t, response, { status: 403, json: { code: 'role_missing', detail } }, what);
        }
      }
    }
  }
});

t.test('the OpenAPI document names the role that each route needs', (t) => {
  const served = { routes: ROUTES, authentications: [] };
  const { paths } = openApiDocument(served, '0') as Readonly<Record<string, any>>;
  for (const { path, method, callers, operationId } of ROUTES) {
    // The last entry of each scheme carries the role.
    const schemes: object = Object.assign({}, ...paths[path][method.toLowerCase()].security);
    const needed = allowedRoles(callers)?.slice(0, 1);
    matches(
      t,
      { admin: undefined, session: undefined, ...schemes },
      { admin: needed, session: needed ?? (callers.includes('session') ? [] : undefined) },
      operationId,
    );
  }
  t.end();
});

t.test('no route changes anything for a page of another site', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of CHANGING) {
    const headers = { cookie: cookieOf('admin'), 'sec-fetch-site': 'cross-site' };
    const response = await send(front, route, headers);
    matches(t, response, { status: 403, json: { code: 'cross_site_request' } }, route.operationId);
  }
  t.ok(CHANGING.length > 20);
  t.equal(front.actor.calls.length + front.gateways.calls.length, 0);
});

t.test('Sec-Fetch-Site and Origin decide whether a cookie authorizes a change', async (t) => {
  const known = await startFront({ options: at('https://halos.example') });
  const unknown = await startFront();
  t.teardown(() => known.close());
  t.teardown(() => unknown.close());
  const own = 'https://halos.example';
  const here = new URL(unknown.url).host;
  const site = (value: string, origin?: string): Record<string, string> => ({
    'sec-fetch-site': value,
    ...(origin === undefined ? {} : { origin }),
  });
  const cases: ReadonlyArray<[Front, Record<string, string>, number]> = [
    [known, site('same-origin'), 200],
    [known, site('same-site', own), 403],
    [known, site('cross-site', own), 403],
    [known, site('none', own), 403],
    [known, site('to-be-invented', own), 200],
    [known, site('to-be-invented'), 403],
    [known, {}, 403],
    [known, { origin: own }, 200],
    [known, { origin: 'null' }, 403],
    [known, { origin: 'https://halos.example.org' }, 403],
    [known, { origin: 'http://halos.example' }, 403],
    [known, { origin: `http://${new URL(known.url).host}` }, 403],
    [unknown, { origin: `http://${here}` }, 200],
    [unknown, { origin: 'http://127.0.0.1:1' }, 403],
    [unknown, { origin: 'null' }, 403],
    [unknown, { origin: 'https://a.example', host: 'a.example:443' }, 200],
    [unknown, { origin: 'https://a.example', host: 'a.example:80' }, 403],
  ];
  for (const [front, headers, status] of cases) {
    const answer = await revoke(front, headers);
    t.equal(answer.status, status, `${JSON.stringify(headers)}: ${answer.json.code}`);
  }
  for (const value of ['none', 'cross-site']) {
    for (const method of ['GET', 'HEAD']) {
      const headers = { cookie: cookieOf('viewer'), ...site(value) };
      const readResponse = await call(known.url, method, '/api/v1/devices', { headers });
      t.equal(readResponse.status, 200, `${method} is safe from any origin: ${value}`);
    }
  }
});

t.test('with TLS only the __Host- cookie counts, and a token takes precedence', async (t) => {
  const loopback = at('http://127.0.0.1:8080');
  const fronts: ReadonlyArray<[Front, readonly string[]]> = [
    [await startFront(), [SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK]],
    [await startFront({ options: loopback }), [SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK]],
    [await startFront({ options: at('https://a.example') }), [SESSION_COOKIE]],
  ];
  for (const [front, names] of fronts) {
    t.teardown(() => front.close());
    for (const name of [SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK]) {
      const cookie = `a=b; ${cookieOf('viewer', name)};c`;
      const { status } = await call(front.url, 'GET', '/api/v1/devices', { headers: { cookie } });
      t.equal(status, names.includes(name) ? 200 : 401, name);
    }
    const viewer = { cookie: cookieOf('viewer') };
    const byToken = { ...viewer, authorization: `Bearer ${ADMIN_TOKEN}` };
    t.equal((await revoke(front, byToken)).status, 200, 'tokens skip the origin check');
    for (const authorization of ['Bearer x', 'Basic YTpi', 'Bearer']) {
      t.equal((await revoke(front, { ...OWN_PAGE, authorization })).status, 401, authorization);
    }
  }
});

t.test('an invalid session gets its own error and is not rate limited', async (t) => {
  let answer: { answer: unknown; freshSinceMs?: number } | undefined;
  const front = await startFront({ sessions: (call) => answer ?? respondAsSessions(call) });
  t.teardown(() => front.close());
  const getDevice = (secret: string): Promise<Received> => {
    const headers = { cookie: `${SESSION_COOKIE}=${secret}` };
    return call(front.url, 'GET', '/api/v1/devices', { headers });
  };
  const good = SESSIONS.get('admin') ?? '';
  const over = { status: 401, json: { code: 'session_over', detail: /Sign in again/ } };
  matches(t, await getDevice(freshSecret('session')), over, 'an ended session');
  matches(t, await getDevice(NEIGHBOR_SECRET), over, 'a sibling-host secret');
  matches(
    t,
    await getDevice(''),
    { status: 401, json: { code: 'credential_missing' } },
    'a cleared cookie',
  );
  for (const odd of ['x', good.slice(0, -1), freshSecret('access'), ADMIN_TOKEN]) {
    matches(t, await getDevice(odd), over, 'a malformed cookie');
  }
  const fails = [
    ['user_killed', 403],
    ['store_unavailable', 503],
    ['overloaded', 503],
    ['actor_restarted', 503],
  ] as const;
  for (const [code, status] of fails) {
    answer = { answer: failure(code) };
    const rejected = await getDevice(good);
    matches(t, rejected, { status, json: { code } }, code);
    t.notOk('set-cookie' in rejected.headers, 'the cookie stays');
  }
  const person = { id: 'ses_1', user: USER, groups: [], roles: ROLES, isNeighbor: false };
  answer = { answer: packPerson(person), freshSinceMs: systemClock.monotonicMs() - 1_100 };
  matches(t, await getDevice(good), { status: 503, json: { code: 'stale' } });
  t.equal(front.limiter.calls.length, 0, 'no failed attempt is counted');
});

t.test('a completed write is reported as successful, however long it took', async (t) => {
  let lateMs = 0;
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + lateMs };
  const respond = (call: MockCall) => {
    lateMs += 2_000;
    return respondAsDevices(call);
  };
  const front = await startFront({ clock, respond });
  t.teardown(() => front.close());
  t.equal((await revoke(front, OWN_PAGE)).status, 200);
});

t.test('an actor can distinguish a user from an admin token of the same name', async (t) => {
  const token = freshSecret('admin');
  const adminTokens = [{ name: USER, digest: digestOf(token) }];
  const front = await startFront({ options: { adminTokens } });
  t.teardown(() => front.close());
  const keyed = { 'idempotency-key': 'k' };
  await revoke(front, { ...OWN_PAGE, ...keyed });
  const person = { type: 'user', id: USER };
  matches(t, front.actor.last('revoke')?.payload, {
    by: person,
    idempotency: { principal: `user:${USER}` },
  });
  await revoke(front, { authorization: `Bearer ${token}`, ...keyed });
  matches(t, front.actor.last('revoke')?.payload, {
    by: { ...ROOT, id: USER },
    idempotency: { principal: `admin:${USER}` },
  });
  const rotate = `/api/v1/devices/${DEVICE_ID}/rotate`;
  const headers = { ...OWN_PAGE, ...keyed, cookie: cookieOf('admin') };
  const deprovisioning = { headers, body: { reason: 'left' } };
  const out = await call(front.url, 'POST', '/api/v1/users/bob/deprovision', deprovisioning);
  matches(t, out, { status: 200, json: { by: USER } }, 'responses have only the name');
  await call(front.url, 'POST', rotate, { headers });
  matches(t, front.actor.last('rotate')?.payload, {
    caller: { kind: 'admin', by: person },
    idempotency: { principal: `user:${USER}` },
  });
});

t.test('the audit export writes a checkpoint, so another site cannot start it', async (t) => {
  const front = await startFront({ options: at('https://halos.example') });
  t.teardown(() => front.close());
  const isRejected = async (path: string, headers: Record<string, string>): Promise<boolean> =>
    (await call(front.url, 'GET', path, { headers })).text.includes('cross_site_request');
  const path = '/api/v1/audit/export';
  const cookie = cookieOf('auditor');
  for (const [sent, expected] of [
    [{ 'sec-fetch-site': 'cross-site' }, true],
    [{ 'sec-fetch-site': 'same-site' }, true],
    [{ origin: 'https://other.example' }, true],
    [{ referer: 'https://other.example/page' }, true],
    [{ 'sec-fetch-site': 'same-origin' }, false],
    [{ 'sec-fetch-site': 'none' }, false],
    [{ referer: 'https://halos.example/page' }, false],
    [{}, false],
  ] as const) {
    t.equal(await isRejected(path, { cookie, ...sent }), expected, JSON.stringify(sent));
  }
  const foreign = { cookie, 'sec-fetch-site': 'cross-site' };
  t.equal((await call(front.url, 'HEAD', path, { headers: foreign })).status, 403);
  t.notOk(await isRejected('/api/v1/audit', foreign), 'a link to a read still works');
  t.notOk(await isRejected(path, { ...foreign, authorization: `Bearer ${ADMIN_TOKEN}` }));
});
