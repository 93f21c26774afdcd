/** The SDK neither discards a slow server's work nor multiplies the requests to a busy one. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { AdmissionClient } from '#client/admissions/admission-client.js';
import { seededRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { until } from '../fixtures/http/http-front.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';

keepAlive(t);

const ITEMS = [{ budget: 'spend', subject: 'ann', amount: 5 }];
const LAST = { budgets: [{ name: 'spend', unit: 'tokens', per: 'user', subject: 'ann' }] } as const;
const REQUEST = {
  credential: 'halo_key_x',
  audience: 'halo:gateway',
  clientAddress: '::1',
  hold: { model: 'small', amounts: { tokens: 5 } },
};
const ADMITTED = { admissions: [{ admitted: true }] };

interface Received {
  readonly server: number;
  readonly body: any;
  respond(status: number, body: object): void;
}

/** Servers that respond, and a clock that advances, only when the test says so. */
async function start(t: Test, servers: number) {
  // A client that waits for the stopped clock would otherwise hang the whole file.
  t.setTimeout(60_000);
  const received: Received[] = [];
  const url = [];
  for (let server = 0; server < servers; server += 1) {
    const http = createServer(async (request, response) => {
      const respond = (status: number, body: object) =>
        response.writeHead(status).end(JSON.stringify(body));
      received.push({ server, body: await json(request), respond });
    });
    await once(http.listen(0, '127.0.0.1'), 'listening');
    t.teardown(() => http.close().closeAllConnections());
    url.push(`http://127.0.0.1:${(http.address() as AddressInfo).port}`);
  }
  let nowMs = 0;
  const timers = new Set<{ readonly atMs: number; readonly callback: () => void }>();
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule: (callback, delayMs) => {
      if (delayMs <= 0) return systemClock.schedule(callback, 0);
      const timer = { atMs: nowMs + delayMs, callback };
      timers.add(timer);
      return { cancel: () => void timers.delete(timer) };
    },
  };
  const client = new AdmissionClient({ url, token: 'secret' }, clock, seededRandom(1));
  t.teardown(() => client.close({ timeoutMs: 0 }));
  return {
    client,
    received,
    pass: (ms: number): void => {
      nowMs += ms;
      for (const timer of [...timers])
        if (timer.atMs <= nowMs && timers.delete(timer)) timer.callback();
    },
    /** Resolves when something is due in exactly this time. */
    due: (inMs: number) => until(() => [...timers].some(({ atMs }) => atMs === nowMs + inMs)),
    request: async (count: number): Promise<Received> => {
      await until(() => received.length >= count);
      return received[count - 1]!;
    },
  };
}

for (const servers of [1, 3]) {
  t.test(
    `a slow admission still counts after the next attempt, with ${servers} URLs`,
    async (t) => {
      const { client, pass, request, received } = await start(t, servers);
      const admitting = client.admit(REQUEST, LAST);
      const first = await request(1);
      pass(3_000);
      const second = await request(2);
      t.strictSame([first.server, second.server, second.body], [0, 1 % servers, first.body]);
      first.respond(200, ADMITTED);
      matches(t, await admitting, { admitted: true });
      t.strictSame([received.length, client.counts.waiting], [2, 0], 'nothing is released');
    },
  );
}

t.test('a slow hold still counts after the next server has been tried', async (t) => {
  const { client, pass, request } = await start(t, 2);
  const holding = client.hold(ITEMS);
  const first = await request(1);
  pass(1_000);
  t.equal((await request(2)).server, 1);
  first.respond(200, { allowed: true });
  matches(t, await holding, { allowed: true, isAway: false });
  t.equal(client.counts.waiting, 0);
});

/** Leaves an admission's first attempt open, and lets the second and last one meet an overload. */
async function startWithFailedRetries(t: Test) {
  const { client, pass, request } = await start(t, 1);
  const admitting = client.admit(REQUEST, LAST);
  const first = await request(1);
  pass(3_000);
  (await request(2)).respond(503, { code: 'overloaded' });
  // A round trip that starts later gives the client time to read that response.
  const holding = client.hold(ITEMS);
  (await request(3)).respond(200, { allowed: true });
  await holding;
  return { client, pass, admitting, first };
}

t.test('a slow admission still counts after all further attempts have failed', async (t) => {
  const { client, admitting, first } = await startWithFailedRetries(t);
  first.respond(200, ADMITTED);
  matches(t, await admitting, { admitted: true });
  t.equal(client.counts.waiting, 0, 'nothing is released');
});

t.test('an admission that outlasts its failed retries ends at the deadline', async (t) => {
  const { client, pass, admitting } = await startWithFailedRetries(t);
  pass(3_000);
  matches(t, await admitting, { code: 'unavailable', retryable: true });
  t.equal(client.counts.waiting, 1, 'its hold is released');
});

t.test('a denial releases what an attempt that is still running may hold', async (t) => {
  const { client, pass, request } = await start(t, 2);
  const admitting = client.admit(REQUEST, LAST);
  await request(1);
  pass(3_000);
  (await request(2)).respond(200, { admissions: [{ admitted: false, code: 'policy_denied' }] });
  matches(t, await admitting, { code: 'policy_denied' });
  t.equal(client.counts.waiting, 1);
});

t.test('a denied hold is released if another attempt is still running', async (t) => {
  const { client, pass, request } = await start(t, 2);
  const holding = client.hold(ITEMS);
  await request(1);
  pass(1_000);
  (await request(2)).respond(200, { allowed: false, refusedBy: [] });
  matches(t, await holding, { allowed: false, isAway: false });
  t.equal(client.counts.waiting, 1);
});

t.test('a late failure does not lead back to a server that was left', async (t) => {
  const { client, pass, request } = await start(t, 3);
  const admitting = client.admit(REQUEST);
  await request(1);
  pass(3_000);
  await request(2);
  pass(3_000);
  (await request(3)).respond(200, ADMITTED);
  await admitting;
  // The two slow requests time out.
  pass(3_000);
  const next = client.admit(REQUEST);
  const { server, respond } = await request(4);
  t.equal(server, 2);
  respond(200, ADMITTED);
  await next;
});

t.test('servers that are merely slow get a bounded share of extra admissions', async (t) => {
  const { client, pass, received } = await start(t, 1);
  const sent = (): number => received.flatMap(({ body }) => body.admissions).length;
  for (let count = 0; count < 1_000; count += 1) void client.admit(REQUEST);
  await until(() => sent() === 1_000);
  pass(2_000);
  await until(() => sent() >= 1_200);
  // A round trip that starts later shows that no further attempt was sent before it.
  const before = received.length;
  pass(1_000);
  void client.admit(REQUEST);
  await until(() => received.length > before);
  t.equal(sent(), 1_201);
  pass(6_000);
});

t.test('overloaded servers get one more attempt, after a second', async (t) => {
  const { client, pass, due, request, received } = await start(t, 2);
  const admitting = client.admit(REQUEST);
  (await request(1)).respond(503, { code: 'overloaded' });
  const full = { admitted: false, code: 'overloaded', retryable: true };
  (await request(2)).respond(200, { admissions: [full] });
  await due(1_000);
  pass(1_000);
  (await request(3)).respond(503, { code: 'overloaded' });
  matches(t, await admitting, { code: 'unavailable', retryable: true });
  t.equal(received.length, 3);
});

t.test('a retry with little time left does not shorten the wait of a new admission', async (t) => {
  const { client, pass, due, request } = await start(t, 1);
  const retried = client.admit(REQUEST);
  await request(1);
  pass(5_400);
  const second = await request(2);
  second.respond(503, { code: 'stale' });
  await due(100);
  pass(100);
  const fresh = client.admit({ ...REQUEST, credential: 'halo_key_new' });
  const both = [await request(3), await request(4)];
  pass(500);
  matches(t, await retried, { code: 'unavailable' });
  both.find(({ body }) => body.admissions[0].credential === 'halo_key_new')!.respond(200, ADMITTED);
  matches(t, await fresh, { admitted: true });
});
