/** One URL leads to several replicas, and each connection stays with its replica. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import t, { type Test } from 'tap';
import { OutageWatch } from '#apps/gateway/admission/outage-watch.js';
import { AdmissionRequests } from '#client/admissions/admission-requests.js';
import { openProcess } from '#client/gateway.js';
import { attemptServers } from '#client/transport/attempts.js';
import { ServerCalls } from '#client/transport/server-calls.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { until } from '../fixtures/http/http-front.js';
import { keepAlive } from '../fixtures/keep-alive.js';

keepAlive(t);

/** Undefined: no response. */
type Reply = readonly [status: number, body: object, headers?: Record<string, string>] | undefined;
const POOL = 6;
const HEALTHY: Reply = [200, { admissions: [{ admitted: true }], awaited: false }];
const failedItem = (code: string): Reply => [
  200,
  { admissions: [{ admitted: false, retryable: true, code }] },
];

/** Opens `POOL` idle connections. `reply` then gets each request's connection number, from 0. */
async function start(t: Test, reply: (connection: number) => Reply) {
  const sockets: Socket[] = [];
  const server = createServer(({ socket, url }, response) => {
    const [status, body, headers] =
      (url === '/open' ? HEALTHY : reply(sockets.indexOf(socket))) ?? [];
    if (status !== undefined) response.writeHead(status, headers).end(JSON.stringify(body));
  }).on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const clock = { ...systemClock, monotonicMs: () => 0 };
  const calls = new ServerCalls({ url, token: 'secret' }, clock);
  const open = () =>
    calls.call({ method: 'POST', url: '/open' }, { withinMs: 30_000, isValidBody: () => true });
  await Promise.all(Array.from({ length: POOL }, open));
  const requests = new AdmissionRequests(calls, clock);
  const attempt = async (): Promise<boolean> => (await requests.send('{}', 30_000)).result.admitted;
  return { url, sockets, calls, attempt };
}

for (const [name, failure] of Object.entries<Reply>({
  'a 503 that closes its connection': [503, { code: 'store_unavailable' }, { connection: 'close' }],
  'the 503 of release 1.4': [503, { code: 'store_unavailable' }],
  'an outage inside a 200': failedItem('store_unavailable'),
})) {
  t.test(`the attempt after ${name} uses a new connection`, async (t) => {
    const { attempt } = await start(t, (connection) => (connection < POOL ? failure : HEALTHY));
    t.strictSame([await attempt(), await attempt()], [false, true]);
  });
}

t.test('the attempt after a silent one uses a new connection', async (t) => {
  const { attempt, calls, sockets } = await start(t, (at) => (at < POOL ? undefined : HEALTHY));
  const { result } = await attemptServers(calls.transport, systemClock, {
    withinMs: 30_000,
    send: attempt,
    isFinal: (isAdmitted) => isAdmitted,
    turnMs: (count) => (count === 1 ? 50 : undefined),
    pauseMs: () => undefined,
  });
  t.strictSame([result, sockets.length], [true, POOL + 1]);
});

for (const [name, failure, opened] of [
  ['an overloaded server', [503, { code: 'overloaded' }], 0],
  ['a full mailbox', failedItem('overloaded'), 0],
  ['missed deadlines', [503, { code: 'deadline_exceeded' }], 1],
] as const) {
  t.test(`twenty failures from ${name} open ${opened} connections`, async (t) => {
    const { attempt, sockets } = await start(t, () => failure);
    for (let count = 0; count < 20; count += 1) await attempt();
    t.equal(sockets.length - POOL, opened);
  });
}

t.test(
  'a process leaves although all its connections lead to a replica without the route',
  async (t) => {
    const { url } = await start(t, (at) =>
      at < POOL ? [404, { code: 'route_unknown' }] : HEALTHY,
    );
    t.ok(
      await openProcess({ url, token: 'secret', limits: { outageMs: 0, callMs: 0 } }).leave(30_000),
    );
  },
);

t.test('one lost probe is not an outage', async (t) => {
  const seen: boolean[] = [];
  const { url } = await start(t, () => (seen.push(watch.isUp) === 1 ? undefined : HEALTHY));
  const watch: OutageWatch = new OutageWatch([url], systemClock, silentLog);
  t.teardown(() => watch.close());
  watch.suspect();
  await until(() => seen.length >= 2);
  t.strictSame(seen.slice(0, 2), [true, true]);
});

t.test('one unready replica is not an outage', async (t) => {
  const seen: boolean[] = [];
  const { url } = await start(t, (connection) => {
    seen.push(watch.isUp);
    return connection < POOL ? [503, {}, { connection: 'close' }] : HEALTHY;
  });
  const watch: OutageWatch = new OutageWatch([url], systemClock, silentLog);
  t.teardown(() => watch.close());
  watch.suspect();
  await until(() => seen.length === 2);
  t.strictSame(seen, [true, true]);
});
