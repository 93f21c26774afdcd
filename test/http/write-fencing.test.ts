/** What each write route declares as its `fencing` is what the request pipeline does. */
import { once } from 'node:events';
import { connect } from 'node:net';
import t from 'tap';
import { scimRoutes } from '#actors/directory/scim/http/routes.js';
import { ROUTES } from '#apps/server/routes.js';
import { VERSIONED_ROUTES } from '#client/repeats/route-table.js';
import { STALL_MS } from '#http/front/stall-watch.js';
import type { defineRoute, Route } from '#http/routes/route.js';
import { systemClock } from '#runtime/time/clock.js';
import { call, type Sent } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, startFront } from '../fixtures/http/http-front.js';
import { credentialFor, isServedByMocks } from '../fixtures/http/route-credentials.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { goodBody, pathOf } from './fixtures/http-bodies.js';

keepAlive(t);

type Definition = Parameters<typeof defineRoute<'POST', '/labels'>>[0];
/** This fails to compile as soon as a write may omit `fencing`. */
export const IS_FENCING_REQUIRED: undefined extends Definition['fencing'] ? false : true = true;

/** A login link is left out, because only a real server can issue one. */
const WRITES = ROUTES.filter(
  (route) => route.method !== 'GET' && isServedByMocks(route) && route.path !== '/auth/link',
);
const idsOf = (routes: readonly Route[]) => routes.map(({ operationId }) => operationId).sort();

function requestOf(route: Route): Sent {
  const headers = credentialFor(route);
  const body = goodBody(route);
  if (!route.body?.isForm) return { headers, ...(body && { body }) };
  return {
    headers: { ...headers, 'content-type': 'application/x-www-form-urlencoded' },
    body: String(new URLSearchParams(body as Record<string, string>)),
  };
}

/** Sends each write to a server that stalls all the time. Returns those rejected as late. */
async function rejectedAsLate(routes: readonly Route[], query = {}): Promise<string[]> {
  let aheadMs = 0;
  const wallMs = (): number => {
    aheadMs += STALL_MS;
    return systemClock.wallMs() + aheadMs;
  };
  const handled = new Set<string>();
  const watched = (route: Route): Route => ({
    ...route,
    handle: (input, context) => {
      handled.add(route.operationId);
      return route.handle(input, { ...context, clock: systemClock });
    },
  });
  const front = await startFront({
    clock: { ...systemClock, wallMs },
    routes: ROUTES.map(watched),
  });
  const rejected: Route[] = [];
  try {
    for (const route of routes) {
      const sent = requestOf(route);
      const { status, json } = await call(front.url, route.method, pathOf(route, query), sent);
      if (handled.has(route.operationId)) continue;
      if (status !== 503 || json.code !== 'late_request') throw new Error(JSON.stringify(json));
      rejected.push(route);
    }
  } finally {
    front.close();
  }
  return idsOf(rejected);
}

t.test(
  'the clients’ versioned routes are current; `npm run docs:generate` updates them',
  async (t) => {
    const declared = ROUTES.filter(({ versionedAs }) => versionedAs !== undefined).map(
      ({ method, path, versionedAs, fencing }) =>
        `${method} ${path.replaceAll(/\{\w+\}/g, '*')},${versionedAs},${fencing}`,
    );
    t.strictSame(VERSIONED_ROUTES.map(String).sort(), declared.sort());
  },
);

t.test('after a stall, every grant without a version is rejected, and nothing else', async (t) => {
  const grants = idsOf(WRITES.filter(({ fencing }) => fencing === 'grant'));
  t.strictSame(await rejectedAsLate(WRITES), grants);
  const expected = ['lift', 'registerMandate', 'reinstateUser', 'relinkAllUsers', 'rotateAuditKey'];
  t.strictSame(
    expected.filter((id) => !grants.includes(id)),
    [],
  );
});

t.test('a version exempts a grant, but only on a route that checks one', async (t) => {
  const grants = WRITES.filter(({ fencing }) => fencing === 'grant');
  const unchecked = grants.filter((one) => !one.versionedAs && one.operationId !== 'lift');
  t.strictSame(await rejectedAsLate(grants, { seen: 'epoch.7' }), idsOf(unchecked));
});

t.test('a stall in a handler stops a grant before its first write, but not after', async (t) => {
  let aheadMs = 0;
  const lift = ROUTES.find(({ operationId }) => operationId === 'lift')!;
  const stalling: Route = {
    ...lift,
    handle: async (input, context) => {
      if ((input.path as { id: string }).id === 'after') await lift.handle(input, context);
      aheadMs += STALL_MS;
      return lift.handle(input, context);
    },
  };
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + aheadMs };
  for (const [id, status, writes] of [
    ['before', 503, 0],
    ['after', 200, 2],
  ] as const) {
    const front = await startFront({ clock, routes: [stalling] });
    t.teardown(() => front.close());
    const sent = { bearer: ADMIN_TOKEN };
    const response = await call(front.url, 'DELETE', `/api/v1/kill-list/agent/${id}`, sent);
    const lifts = front.kills.calls.filter(({ kind }) => kind === 'lift');
    t.strictSame([response.status, lifts.length], [status, writes], id);
  }
});

t.test('no write of SCIM is exempt', async (t) => {
  t.strictSame(idsOf(scimRoutes.filter(({ fencing }) => fencing === 'none')), []);
});

t.test('a lift is dropped if its client has gone, while a kill still applies', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const head = `HTTP/1.1\r\nHost: halos\r\nAuthorization: Bearer ${ADMIN_TOKEN}\r\n`;
  const body = 'Content-Type: application/json\r\nContent-Length: 14\r\n\r\n{"reason":"r"}';
  for (const request of [
    `DELETE /api/v1/kill-list/agent/gone ${head}\r\n`,
    `PUT /api/v1/kill-list/agent/gone ${head}${body}`,
  ]) {
    const socket = connect(front.port, '127.0.0.1');
    await once(socket, 'connect');
    socket.write(request);
    socket.destroy();
  }
  const headers = { authorization: `Bearer ${ADMIN_TOKEN}` };
  const waited = await call(front.url, 'DELETE', '/api/v1/kill-list/agent/waits', { headers });
  t.equal(waited.status, 200);
  const writes = front.kills.calls.filter(({ kind }) => kind === 'kill' || kind === 'lift');
  t.strictSame(writes.map(({ kind, payload }) => `${kind} ${(payload as any).id}`).sort(), [
    'kill gone',
    'lift waits',
  ]);
});
