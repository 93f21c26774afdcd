/** The connection limit of an HTTP thread: existing clients continue, and capacity is freed. */
import { connect, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { connectionShare } from '#apps/server/connection-share.js';
import { claimPort } from '#runtime/threads/exclusive-port.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { call, rawRequest } from '../fixtures/http/http-client.js';
import { CapturedLog, type Front, startFront, until } from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

const CONNECTIONS_MAX = 20;
const HEALTH = 'GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n';

async function start(t: Test): Promise<{ front: Front; pass: (ms: number) => void }> {
  let aheadMs = 0;
  const clock: Clock = {
    wallMs: () => systemClock.wallMs(),
    monotonicMs: () => systemClock.monotonicMs() + aheadMs,
    schedule: (callback, delayMs) => systemClock.schedule(callback, delayMs),
    afterTurn: (callback) => systemClock.afterTurn(callback),
  };
  // A fixed port outside the ephemeral range, as a real server has, so that it can be rebound after
  // a pause.
  const { port, release } = await claimPort('127.0.0.1', 0);
  t.teardown(release);
  const front = await startFront({ clock, options: { port, connectionsMax: CONNECTIONS_MAX } });
  t.teardown(() => front.close());
  const pass = (ms: number): void => {
    aheadMs += ms;
  };
  return { front, pass };
}

/** Opens idle connections, and waits until the server has accepted or refused them. */
async function idle(t: Test, { port }: Front, count: number): Promise<Socket[]> {
  const sockets = Array.from({ length: count }, () => connect(port, '127.0.0.1'));
  t.teardown(() => {
    for (const socket of sockets) socket.destroy();
  });
  const settled = sockets.map(
    (socket) =>
      new Promise<void>((resolve) => {
        socket.on('error', () => resolve()).on('connect', resolve);
      }),
  );
  await Promise.all(settled);
  return sockets;
}

const connections = ({ server }: Front) => server.snapshot().connections;

t.test('near the limit, each response closes its connection and probes are served', async (t) => {
  const { front } = await start(t);
  const isKept = async (): Promise<boolean> => !/connection: close/i.test((await send()).text);
  const send = () => rawRequest(front.port, HEALTH);
  t.ok(await isKept());
  await until(() => connections(front).open === 0);
  const sockets = await idle(t, front, CONNECTIONS_MAX - 3);
  await until(() => connections(front).open === CONNECTIONS_MAX - 3);
  t.notOk(await isKept());
  t.equal((await call(front.url, 'GET', '/healthz')).status, 200);
  for (const socket of sockets.slice(3)) socket.destroy();
  await until(() => connections(front).open === 3);
  t.ok(await isKept());
  t.equal(connections(front).pauses, 0);
});

t.test('at the limit it stops accepting until there is capacity, and logs once', async (t) => {
  const { front, pass } = await start(t);
  for (const pauses of [1, 2]) {
    const sockets = await idle(t, front, CONNECTIONS_MAX + 10);
    await until(() => connections(front).pauses === pauses);
    t.ok(connections(front).open <= CONNECTIONS_MAX, 'the connection limit holds');
    await t.rejects(call(front.url, 'GET', '/healthz'), 'others may have room');
    const first = sockets[0] as Socket;
    const answer = new Promise((resolve) => first.once('data', resolve));
    first.write(HEALTH);
    t.match(String(await answer), /^HTTP\/1.1 200/, 'open connections are served');
    for (const socket of sockets) socket.destroy();
    const isServed = (): Promise<boolean> =>
      call(front.url, 'GET', '/healthz').then(
        () => true,
        () => false,
      );
    while (!(await isServed())) await new Promise((resolve) => setTimeout(resolve, 20));
  }
  const lines = () =>
    front.log.lines.filter(({ connectionsMax }) => connectionsMax === CONNECTIONS_MAX);
  const logged = () => lines().filter(({ level }) => level !== 'debug');
  matches(t, logged(), [{ level: 'warn', message: /Open-file limit reached/ }]);
  pass(11_000);
  await until(() => logged().length === 2);
  matches(t, logged(), [{ level: 'warn' }, { level: 'info', failures: 2 }]);
});

t.test('a server that stops during a pause does not listen again', async (t) => {
  const { front } = await start(t);
  const sockets = await idle(t, front, CONNECTIONS_MAX + 1);
  await until(() => connections(front).pauses === 1);
  front.server.stopAccepting();
  for (const socket of sockets) socket.destroy();
  await new Promise((resolve) => setTimeout(resolve, 600));
  await t.rejects(call(front.url, 'GET', '/healthz'));
});

t.test('the limit is divided among threads, and logged if it is low', async (t) => {
  const log = new CapturedLog();
  const threads = { front: 2, actors: 2 };
  const file = { backend: { kind: 'file', dataDir: '' } } as const;
  t.equal(connectionShare(file, threads, log, 1_048_576), 524_240);
  t.strictSame(log.lines, []);
  t.equal(connectionShare(file, threads, log, 1_024), 464);
  matches(t, log.lines, [{ level: 'warn', openFilesMax: 1_024, connectionsMax: 928 }]);
  const database = { kind: 'postgres', connectionsMax: 100 } as const;
  const postgres = { backend: { ...database, urlFile: '', directUrlFile: null } };
  const options = postgres as unknown as Parameters<typeof connectionShare>[0];
  t.equal(connectionShare(options, threads, log, 1_024), 414);
  t.equal(connectionShare(file, threads, log, 10), 16, 'the minimum share');
  t.equal(connectionShare(file, threads, log, Number.POSITIVE_INFINITY), Infinity);
});
