/** The pipeline verifies a device before the handler runs, unless the route does that itself. */
import t from 'tap';
import { DEVICE_REJECTIONS } from '#actors/devices/problems.js';
import { GROUP_PERIOD_MS } from '#actors/fleet/report-pacer.js';
import { ROUTES } from '#apps/server/routes.js';
import { defineRoute, type Route, type RouteCaller } from '#http/routes/route.js';
import { digestOf } from '#identity/secrets.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { call, type Received } from '../fixtures/http/http-client.js';
import {
  CREDENTIAL,
  DEVICE_ID,
  type Front,
  freshSecret,
  REVOKED_CREDENTIAL,
  startFront,
  until,
} from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';
import { goodBody, pathOf } from './fixtures/http-bodies.js';

const DEVICE_ROUTES = ROUTES.filter(({ callers }) => callers.includes('device'));
const UNISSUED = freshSecret('device');
const VERIFYING_CALLS = ['authenticate', 'mayRotate'];

function send({ url }: Front, route: Route, bearer: string): Promise<Received> {
  const body = goodBody(route);
  return call(url, route.method, pathOf(route), body === undefined ? { bearer } : { bearer, body });
}

t.test('every route for devices rejects a credential that was never issued', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  t.ok(DEVICE_ROUTES.length > 0);
  for (const route of DEVICE_ROUTES) {
    const response = await send(front, route, UNISSUED);
    matches(t, response, { status: 401, json: { code: 'device_unknown' } }, route.operationId);
  }
  t.equal(front.limiter.calls.length, DEVICE_ROUTES.length, 'each counts as a failed attempt');
});

t.test('every route for devices verifies the credential with one actor call', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const route of DEVICE_ROUTES) {
    const before = front.actor.calls.length;
    await send(front, route, CREDENTIAL);
    const kinds = front.actor.calls.slice(before).map(({ kind }) => kind);
    t.equal(kinds.filter((kind) => VERIFYING_CALLS.includes(kind)).length, 1, route.operationId);
  }
});

t.test('a paced report is verified with its group, which shares one catch-up read', async (t) => {
  // No other timer of the server has this delay.
  const waitMs = 37;
  let nowMs = Math.round(systemClock.monotonicMs());
  let releaseGroup: (() => void) | undefined;
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule: (callback, delayMs) => {
      if (delayMs !== waitMs) return systemClock.schedule(callback, delayMs);
      releaseGroup = callback;
      return { cancel: () => undefined };
    },
  };
  const front = await startFront({ clock });
  t.teardown(() => front.close());
  const route = DEVICE_ROUTES.find(({ operationId }) => operationId === 'putFleetReport')!;
  const verified = () => front.actor.calls.filter(({ kind }) => kind === 'authenticate').length;
  await send(front, route, UNISSUED);
  nowMs += GROUP_PERIOD_MS - waitMs;
  const paced = send(front, route, CREDENTIAL);
  await until(() => releaseGroup !== undefined || verified() > 1);
  t.equal(verified(), 1);
  releaseGroup?.();
  t.strictSame([(await paced).status, verified()], [200, 2]);
});

t.test('a handler that checks nothing runs only for a verified device', async (t) => {
  const callers: RouteCaller[] = [];
  const careless = defineRoute({
    operationId: 'careless',
    summary: 'Notes its caller',
    method: 'GET',
    path: '/careless',
    callers: ['device'],
    answers: [{ status: 204, description: 'Noted.' }],
    problems: DEVICE_REJECTIONS,
    handle: ({ caller }) => {
      callers.push(caller);
      return { status: 204 };
    },
  });
  const front = await startFront({ routes: [careless] });
  t.teardown(() => front.close());
  t.equal((await send(front, careless, UNISSUED)).json.code, 'device_unknown');
  t.equal((await send(front, careless, REVOKED_CREDENTIAL)).json.code, 'device_revoked');
  t.equal((await send(front, careless, CREDENTIAL)).status, 204);
  t.strictSame(callers, [
    { kind: 'device', id: DEVICE_ID, user: 'ann', credentialDigest: digestOf(CREDENTIAL) },
  ]);
});
