/** Load shedding in an HTTP thread, tested by holding one event-loop iteration open. */
import t, { type Test } from 'tap';
import { packAllowed } from '#actors/devices/contract.js';
import { SESSION_COOKIE } from '#http/callers/user-callers.js';
import {
  ACCEPT_WINDOW_MS,
  ALLOWANCE_MAX,
  ALLOWANCE_MIN,
  BURST_MS,
  BURST_REQUESTS,
  CALM_MS,
  LoadShedding,
  type LoadSheddingHost,
  ROUTE_WEIGHT,
  SERVING_TARGET_MS,
} from '#http/front/load-shedding.js';
import type { Clock } from '#runtime/time/clock.js';
import { systemClock } from '#runtime/time/clock.js';
import { call, type Received } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  DEVICE_ID,
  FakeActor,
  type Front,
  freshSecret,
  GATEWAY_TOKEN,
  SESSIONS,
  startFront,
} from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

const AUTH = '/api/v1/auth/device';
const DEVICE = `/api/v1/devices/${DEVICE_ID}`;

/** A clock that the test can advance, and whose event-loop iterations end only on request. */
class HeldClock implements Clock {
  private readonly held: (() => void)[] = [];
  private aheadMs = 0;
  private idledMs = 0;
  private frozenAtMs: number | undefined;

  wallMs = (): number => systemClock.wallMs();
  schedule = systemClock.schedule;
  monotonicMs = (): number => this.frozenAtMs ?? systemClock.monotonicMs() + this.aheadMs;
  afterTurn = (callback: () => void): void => {
    this.held.push(callback);
  };

  idleMs = (): number => this.idledMs;

  idle(ms: number): void {
    this.idledMs += ms;
    this.move(ms);
  }

  move(ms: number): void {
    if (this.frozenAtMs !== undefined) this.frozenAtMs += ms;
  }

  freeze(): void {
    this.frozenAtMs = this.monotonicMs();
  }

  pass(ms: number): void {
    this.aheadMs += ms;
  }

  endTurn(): void {
    for (const callback of this.held.splice(0)) callback();
  }
}

/** Takes the thread past a burst, so that the next long iteration rejects requests. */
function exhaustBurst(shedding: LoadShedding, clock: HeldClock): void {
  for (let steps = 0; shedding.take(ALLOWANCE_MAX); steps += 1) {
    if (steps > 100) throw new Error('no request was rejected');
    clock.pass(10);
    clock.move(10);
  }
  clock.endTurn();
  // Short iterations restore the full allowance.
  for (let turns = 0; turns < 30; turns += 1) {
    shedding.take(1);
    clock.endTurn();
  }
}

async function startOverloaded(
  options: Parameters<typeof startFront>[0] & { clock: HeldClock },
): Promise<Front> {
  const front = await startFront(options);
  exhaustBurst(front.server['host'].shedding, options.clock);
  return front;
}

async function start(t: Test): Promise<{ front: Front; clock: HeldClock }> {
  const clock = new HeldClock();
  const front = await startOverloaded({ clock });
  t.teardown(() => front.close());
  return { front, clock };
}

function authenticate({ url }: Front, headers: Record<string, string> = {}): Promise<Received> {
  return call(url, 'GET', AUTH, { bearer: CREDENTIAL, headers });
}

async function take(front: Front, count: number): Promise<Received[]> {
  const responses: Received[] = [];
  for (let at = 0; at < count; at += 1) responses.push(await authenticate(front));
  return responses;
}

/** Sends requests until the current iteration rejects one. */
async function exhaustAllowance(front: Front, clock: HeldClock): Promise<Received> {
  await take(front, ALLOWANCE_MAX);
  clock.pass(ACCEPT_WINDOW_MS + 1);
  clock.move(ACCEPT_WINDOW_MS + 1);
  for (let more = 0; more < 100; more += 1) {
    const response = await authenticate(front);
    if (response.status === 503) return response;
  }
  throw new Error('no request was refused');
}

t.test('a long iteration with many requests rejects the rest immediately', async (t) => {
  const { front, clock } = await start(t);
  const callCount = front.actor.calls.length;
  const rejected = await exhaustAllowance(front, clock);
  matches(t, rejected.json, { status: 503, code: 'overloaded', retryable: true });
  matches(t, rejected.headers, {
    'content-type': 'application/problem+json',
    'cache-control': 'no-store',
    'retry-after': /^\d+$/,
    'x-request-id': rejected.json.requestId,
  });
  const taken = front.actor.calls.length - callCount;
  t.ok(taken >= ALLOWANCE_MAX && taken < ALLOWANCE_MAX + 20, `${taken} were accepted`);
  const own = await authenticate(front, { 'x-request-id': 'mine-1' });
  t.strictSame(
    [own.status, own.json.requestId],
    [503, 'mine-1'],
    'the caller’s own id is repeated',
  );
  const odd = await authenticate(front, { 'x-request-id': 'a b"c' });
  t.not(odd.json.requestId, 'a b"c', 'an invalid id is replaced');
  clock.endTurn();
  t.equal((await authenticate(front)).status, 200, 'the next iteration accepts requests');
});

t.test('accepted requests are flushed to actors before shedding, once per iteration', async (t) => {
  const clock = new HeldClock();
  let sent = 0;
  const sendAsks = (): void => {
    sent += 1;
  };
  const front = await startOverloaded({ clock, sendAsks });
  t.teardown(() => front.close());
  sent = 0;
  await take(front, 3);
  t.equal(sent, 0, 'without shedding, sends are deferred');
  await exhaustAllowance(front, clock);
  await authenticate(front);
  t.equal(sent, 1);
  clock.endTurn();
  await exhaustAllowance(front, clock);
  t.equal(sent, 2);
});

t.test('a few requests are never rejected, however long the iteration', async (t) => {
  const { front, clock } = await start(t);
  clock.freeze();
  await take(front, 1);
  // A long iteration, but not so long that an authentication in flight is rejected as outdated.
  clock.move(500);
  t.ok(ALLOWANCE_MAX >= 256, 'many connections are not shed');
  const responses = await take(front, ALLOWANCE_MAX - 1);
  t.ok(responses.every(({ status }) => status === 200));
});

t.test('many requests in a short iteration are all accepted', async (t) => {
  const { front, clock } = await start(t);
  clock.freeze();
  const responses = await take(front, ALLOWANCE_MAX * 2);
  t.ok(responses.every(({ status }) => status === 200));
});

t.test('requests that can end an overload, and health checks, are not shed', async (t) => {
  const { front, clock } = await start(t);
  await exhaustAllowance(front, clock);
  // The end of the overloaded iteration stays held, while a write can wait for its client's close.
  clock.afterTurn = systemClock.afterTurn;
  const body = { reason: 'lost' };
  const revoked = await call(front.url, 'POST', `${DEVICE}/revoke`, { bearer: ADMIN_TOKEN, body });
  t.equal(revoked.status, 200, 'a revocation');
  const killed = await call(front.url, 'PUT', '/api/v1/kill-list/agent/a', {
    bearer: ADMIN_TOKEN,
    body,
  });
  t.equal(killed.status, 200, 'a kill');
  const cookie = `${SESSION_COOKIE}=${SESSIONS.get('admin')}`;
  const headers = { cookie, 'sec-fetch-site': 'same-origin' };
  const lifted = await call(front.url, 'DELETE', '/api/v1/kill-list/agent/a', { headers });
  t.equal(lifted.status, 200, 'a signed-in user');
  for (const path of ['/healthz', '/readyz', '/openapi.json']) {
    t.equal((await call(front.url, 'GET', path)).status, 200, path);
  }
  const listed = await call(front.url, 'GET', DEVICE, { bearer: ADMIN_TOKEN });
  matches(t, listed, { status: 503, json: { code: 'overloaded' } }, 'reads are shed');
  const head = await call(front.url, 'HEAD', AUTH, { bearer: CREDENTIAL });
  matches(t, head, { status: 200, text: '' }, 'HEAD has no fast path');
});

t.test('shed requests are counted individually and logged in aggregate', async (t) => {
  const { front, clock } = await start(t);
  clock.freeze();
  await exhaustAllowance(front, clock);
  for (let more = 0; more < 20; more += 1) await authenticate(front);
  await call(front.url, 'GET', DEVICE, { bearer: ADMIN_TOKEN });
  const body = { token: freshSecret('enroll'), name: 'laptop', platform: 'linux' };
  const enrolling = await call(front.url, 'POST', '/api/v1/enroll', { body });
  matches(t, enrolling, { status: 503, json: { code: 'overloaded' } }, 'enrollment is shed');
  const { requests, failures, inFlight } = front.server.snapshot();
  const shed = requests.filter(({ status }) => status === 503);
  t.equal(
    shed.reduce((sum, { count }) => sum + count, 0),
    23,
  );
  matches(
    t,
    failures.filter(({ count }) => count > 0),
    [{ code: 'overloaded', count: 23 }],
  );
  t.equal(inFlight, 0);
  const lines = (): unknown[] => front.log.lines.filter(({ level }) => level === 'warn');
  matches(t, lines(), [{ refused: 1 }], 'logged immediately');
  clock.move(1_500);
  await authenticate(front);
  matches(t, lines(), [{ refused: 1 }, { refused: 23 }], 'the others a second later');
  t.equal(front.log.lines.filter(({ status }) => status === 503).length, 0, 'no per-request log');
});

t.test('a request costlier than an authentication has a higher weight', async (t) => {
  const { front, clock } = await start(t);
  clock.freeze();
  const getDevice = (): Promise<Received> =>
    call(front.url, 'GET', DEVICE, { bearer: ADMIN_TOKEN });
  for (let at = 0; at < ALLOWANCE_MAX / ROUTE_WEIGHT; at += 1) {
    if ((await getDevice()).status !== 200) t.fail('accepted within the reserved share');
  }
  clock.move(ACCEPT_WINDOW_MS + 1);
  const statuses = [(await getDevice()).status, (await getDevice()).status];
  t.strictSame(statuses.at(-1), 503, 'the excess is shed');
});

/**
 * Returns a function that simulates one event-loop iteration of `requests`, and returns how many
 * were accepted. Serving takes `servingMs`, and each rejection `rejectionMs`.
 */
function iterationRunner(
  clock: HeldClock,
  isOverloaded = true,
): (requests: number, servingMs: number, rejectionMs?: number) => number {
  const unused = {} as Pick<LoadSheddingHost, 'log' | 'metrics' | 'requestIds'>;
  const shedding = new LoadShedding({ ...unused, clock, sendAsks: () => undefined });
  if (isOverloaded) exhaustBurst(shedding, clock);
  return (requests, servingMs, rejectionMs = 0) => {
    let taken = shedding.take(1) ? 1 : 0;
    clock.move(servingMs);
    for (let at = 1; at < requests; at += 1) {
      const isTaken = shedding.take(1);
      taken += isTaken ? 1 : 0;
      if (!isTaken) clock.move(rejectionMs);
    }
    clock.endTurn();
    return taken;
  };
}

const BURST = BURST_REQUESTS * ROUTE_WEIGHT;

t.test('a burst is served however long it takes', async (t) => {
  const clock = new HeldClock();
  clock.freeze();
  const runIteration = iterationRunner(clock, false);
  const taken = Array.from({ length: 10 }, () => runIteration(BURST / 10, BURST_MS));
  t.strictSame(taken, Array(10).fill(BURST / 10));
  t.ok(runIteration(BURST / 10, BURST_MS) < BURST / 10, 'sustained load is shed');
});

t.test('a short burst is served however large it is', async (t) => {
  const clock = new HeldClock();
  clock.freeze();
  t.equal(iterationRunner(clock, false)(3 * BURST, ACCEPT_WINDOW_MS + 1), 3 * BURST);
});

t.test('repeated bursts with idle time between them are not an overload', async (t) => {
  for (const [busyMs, idleMs] of [
    [30, 40],
    [700, 300],
  ] as const) {
    const clock = new HeldClock();
    clock.freeze();
    const runIteration = iterationRunner(clock, false);
    const taken = Array.from({ length: 50 }, () => {
      clock.idle(idleMs);
      return runIteration(BURST / 2, busyMs);
    });
    t.strictSame(taken, Array(50).fill(BURST / 2), `busy ${busyMs} ms, idle ${idleMs} ms`);
  }
});

t.test('a pause between two slow bursts keeps them from adding up', async (t) => {
  const clock = new HeldClock();
  clock.freeze();
  const runIteration = iterationRunner(clock, false);
  for (const burst of ['first', 'second']) {
    const taken = Array.from({ length: 8 }, () => runIteration(BURST / 10, BURST_MS));
    t.strictSame(taken, Array(8).fill(BURST / 10), burst);
    clock.idle(BURST_MS + 1);
  }
});

t.test('idle time ends an overload, and does not count as serving time', async (t) => {
  const clock = new HeldClock();
  clock.freeze();
  const runIteration = iterationRunner(clock);
  for (let turns = 0; turns < 30; turns += 1) runIteration(BURST, 10 * SERVING_TARGET_MS);
  t.ok(runIteration(BURST, 10 * SERVING_TARGET_MS) < 2 * ALLOWANCE_MIN);
  const taken = Array.from({ length: 5 }, () => {
    clock.idle(4 * SERVING_TARGET_MS);
    return runIteration(BURST, ACCEPT_WINDOW_MS + 1);
  });
  t.ok(taken[4]! > taken[0]! && taken[4]! < BURST, `the allowance grows: ${taken}`);
  clock.idle(CALM_MS);
  t.equal(runIteration(BURST, BURST_MS), BURST);
});

t.test('the allowance shrinks while shedding iterations stay slow', async (t) => {
  const clock = new HeldClock();
  clock.freeze();
  const runIteration = iterationRunner(clock);
  const many = 2 * ALLOWANCE_MAX;
  const longMs = 1.5 * SERVING_TARGET_MS;
  const taken = Array.from({ length: 12 }, () => runIteration(many, longMs));
  t.ok(taken[0]! >= ALLOWANCE_MAX && taken[0]! > taken[1]! && taken[1]! > taken[2]!, `${taken}`);
  const least = runIteration(many, longMs);
  t.ok(least >= ALLOWANCE_MIN && least < ALLOWANCE_MIN + 20, `minimum ${least}`);
  for (let turns = 0; turns < 30; turns += 1) runIteration(1, 0);
  t.ok(runIteration(many, longMs) >= ALLOWANCE_MAX, 'the allowance recovers');
  for (let turns = 0; turns < 12; turns += 1) runIteration(many, longMs);
  t.equal(runIteration(ALLOWANCE_MIN, longMs), ALLOWANCE_MIN, 'the minimum is accepted');
});

t.test('time spent rejecting does not reduce the allowance', async (t) => {
  const clock = new HeldClock();
  clock.freeze();
  const runIteration = iterationRunner(clock);
  const many = 10 * ALLOWANCE_MAX;
  const taken = Array.from({ length: 5 }, () => runIteration(many, ACCEPT_WINDOW_MS + 1, 0.01));
  t.ok(Math.min(...taken) >= ALLOWANCE_MAX, `${taken}`);
});

t.test('a device with a cached authentication is served even while shedding', async (t) => {
  const clock = new HeldClock();
  const respond = ({ kind }: { kind: string }): { answer: unknown } => ({
    answer:
      kind === 'stillAllowed' ? { incarnation: 'v' } : packAllowed(DEVICE_ID, 'ann', 'lasting'),
  });
  const front = await startOverloaded({ clock, respond });
  t.teardown(() => front.close());
  await take(front, 3);
  const getDevice = (): Promise<Received> =>
    call(front.url, 'GET', DEVICE, { bearer: ADMIN_TOKEN });
  for (let at = 0; at <= ALLOWANCE_MAX / ROUTE_WEIGHT; at += 1) await getDevice();
  clock.pass(ACCEPT_WINDOW_MS + 1);
  for (let at = 0; at < 20; at += 1) await getDevice();
  t.equal((await getDevice()).status, 503);
  t.equal((await authenticate(front)).status, 200);
});

t.test('small holds of a known gateway are all served and displace no other request', async (t) => {
  const clock = new HeldClock();
  const budgets = new FakeActor(() => ({ answer: { allowed: true, expiresAtMs: 1 } }));
  const front = await startOverloaded({ clock, actors: { budgets } });
  t.teardown(() => front.close());
  const hold = async (items: number, bearer = GATEWAY_TOKEN): Promise<number> => {
    const item = { budget: 'spend', subject: 'a'.repeat(100), amount: 1 };
    const body = { id: 'h', items: Array(items).fill(item) };
    return (await call(front.url, 'POST', '/api/v1/holds', { bearer, body })).status;
  };
  t.equal(await hold(32), 200);
  clock.pass(ACCEPT_WINDOW_MS + 1);
  const statuses = new Set<number>();
  for (let at = 0; at < 2 * (ALLOWANCE_MAX / ROUTE_WEIGHT); at += 1) statuses.add(await hold(3));
  t.strictSame([...statuses], [200]);
  const getDevice = (): Promise<Received> =>
    call(front.url, 'GET', DEVICE, { bearer: ADMIN_TOKEN });
  t.equal((await getDevice()).status, 200, 'other requests are accepted');
  for (let at = 0; at < ALLOWANCE_MAX / ROUTE_WEIGHT; at += 1) await getDevice();
  t.equal(await hold(3), 200, 'also while shedding');
  t.equal(await hold(32), 503, 'a large batch is shed');
  t.equal(await hold(3, freshSecret('gateway')), 503, 'an unknown token is shed');
});
