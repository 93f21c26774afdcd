/** The SDK's kill list follower under every kind of connection failure. */
import { once } from 'node:events';
import { Agent } from 'node:http';
import { connect, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { followKillList } from '#client/gateway.js';
import { Follower } from '#client/kill-list/follower.js';
import { currentMoment } from '#client/kill-list/moment.js';
import { PAUSE_MAX_MS, PAUSE_MIN_MS, ReconnectPause } from '#client/kill-list/reconnect-pause.js';
import { ignoredProxyNote } from '#runtime/proxy-environment.js';
import { seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { containing, matches } from '../fixtures/match.js';
import {
  delta,
  EPOCH,
  follow,
  heartbeat,
  hurriedClock,
  snapshot,
  startScripted,
} from '../fixtures/mocks/kill-list.js';
import { until } from '../fixtures/replicas/toy-actor.js';
import { LARGEST_DELTA } from './fixtures/kill-list-vectors.js';

keepAlive(t);

async function open(t: Test) {
  const server = await startScripted();
  const { follower, events, clock } = follow([server.url]);
  t.teardown(async () => {
    follower.close();
    await server.close();
  });
  const types = () => events.map(({ type }) => type);
  const last = (type: string) => events.findLast((event) => event.type === type);
  return { server, follower, events, clock, types, last };
}

t.test('it sends the protocol and its token, and acknowledges each version', async (t) => {
  const { server, follower, types } = await open(t);
  const first = await server.connection(0);
  t.equal(first.request.headers.authorization, 'Bearer secret');
  t.equal(first.request.headers['sec-websocket-protocol'], 'halo.kill-list.v1');
  t.equal(first.since, null, 'no list yet');
  first.send(snapshot(1, ['a'], true));
  first.send(snapshot(1, ['b']));
  first.send(delta(1, 2, ['c']));
  first.send(heartbeat(2));
  first.send(delta(1, 2, ['c']));
  first.send(heartbeat(2));
  await until(() => types().length >= 5);
  await until(() => first.acked.length >= 2);
  t.strictSame(first.acked, [1, 2], 'once per complete version');
  t.strictSame(types(), ['connected', 'list', 'change', 'heartbeat', 'heartbeat']);
  t.equal(follower.copy.version, 2);
});

t.test('it resumes from its version, and acknowledges it on the new connection', async (t) => {
  const { server, follower, last } = await open(t);
  const first = await server.connection(0);
  first.send(snapshot(7, ['a']));
  await until(() => first.acked.length > 0);
  first.socket.terminate();
  const second = await server.connection(1);
  t.equal(second.since, `${EPOCH}.7`);
  t.ok(follower.copy.find('agent', 'a', 0, 0), 'the list stays through the outage');
  second.send(heartbeat(7));
  await until(() => second.acked.length > 0);
  t.strictSame(second.acked, [7]);
  matches(t, last('disconnected'), { code: 1006 });
});

t.test('it does not resume from a version until `beforeAck` has resolved', async (t) => {
  const server = await startScripted();
  let finish = (): void => undefined;
  let pending: Promise<void> | undefined;
  const follower = new Follower({
    urls: [server.url],
    token: () => 'secret',
    clock: hurriedClock(),
    random: seededRandom(1),
    onEvent: () => undefined,
    beforeAck: () => pending,
  });
  t.teardown(async () => {
    follower.close();
    await server.close();
  });
  follower.start();
  const first = await server.connection(0);
  first.send(snapshot(7, []));
  await until(() => first.acked.length > 0);
  pending = new Promise((resolve) => {
    finish = resolve;
  });
  first.send(delta(7, 8, ['a']));
  first.socket.close(1012);
  const second = await server.connection(1);
  t.equal(second.since, null, 'a server would count it as acknowledged');
  t.ok(follower.copy.find('agent', 'a', 0, 0));
  finish();
  second.socket.terminate();
  t.equal((await server.connection(2)).since, `${EPOCH}.8`);
});

for (const [what, frames] of [
  ['a delta that skips', [delta(9, 10, ['x'])]],
  ['a heartbeat from ahead', [heartbeat(8)]],
  ['a heartbeat from behind', [heartbeat(6)]],
  ['an older snapshot', [snapshot(6, ['old'])]],
  ['what is no frame', [{ type: 'surprise', version: 8 }]],
] as const) {
  t.test(`after ${what} it reconnects from its current version`, async (t) => {
    const { server, follower, types } = await open(t);
    const first = await server.connection(0);
    first.send(snapshot(7, ['a']));
    for (const frame of frames) first.send(frame);
    first.send(delta(7, 8, ['after']));
    const second = await server.connection(1);
    t.equal(second.since, `${EPOCH}.7`, 'later frames were not applied');
    await until(() => first.closed() !== undefined);
    t.equal(first.closed(), 4000);
    t.equal(types().includes('gap'), what !== 'what is no frame');
    second.send(delta(7, 9, ['b']));
    await until(() => second.acked.includes(9));
    t.equal(follower.copy.version, 9);
  });
}

t.test('it accepts the largest delta that a server can send', async (t) => {
  const { server, follower } = await open(t);
  const connection = await server.connection(0);
  for (const frame of LARGEST_DELTA.frames) connection.send(frame);
  await until(() => connection.acked.includes(2) || connection.closed() !== undefined);
  t.equal(follower.copy.since, LARGEST_DELTA.since);
});

t.test('a new epoch replaces the list', async (t) => {
  const { server, follower } = await open(t);
  const first = await server.connection(0);
  first.send(snapshot(7, ['a']));
  await until(() => first.acked.length > 0);
  first.socket.close(1012);
  const second = await server.connection(1);
  second.send(snapshot(2, ['b'], false, 'fedcba9876543210'));
  await until(() => second.acked.length > 0);
  t.strictSame([follower.copy.epoch, follower.copy.version], ['fedcba9876543210', 2]);
  t.notOk(follower.copy.find('agent', 'a', 0, 0));
});

t.test('the reconnect delay depends on the close code', async (t) => {
  const { server, events, clock } = await open(t);
  const paused = async (index: number, code: number, reason = '') => {
    const connection = await server.connection(index);
    connection.send(snapshot(index + 1, []));
    await until(() => connection.acked.length > 0);
    clock.advance(10_000);
    const before = events.length;
    connection.socket.close(code, reason);
    await until(() => events.length > before);
    const event = events[before];
    return { type: event?.type, ms: event && 'retryInMs' in event ? event.retryInMs : -1 };
  };
  const restart = await paused(0, 1012, '{"retryAfterMs":5000}');
  t.ok(restart.ms >= 5_000 && restart.ms <= 5_250, `delay after 1012: ${restart.ms}`);
  for (const [index, code] of [1012, 1013, 4408, 1008].entries()) {
    const { type, ms } = await paused(index + 1, code);
    t.equal(type, 'disconnected');
    t.ok(ms >= 100 && ms <= PAUSE_MIN_MS, `${code} soon: ${ms}`);
  }
  const out = await paused(5, 4403);
  t.equal(out.type, 'refused');
  t.ok(out.ms >= 60_000 && out.ms <= 90_000, `4403 rarely: ${out.ms}`);
  const odd = await paused(6, 1013, '{"retryAfterMs":1e12}');
  t.ok(odd.ms <= 61_000, 'the retry delay is capped');
});

t.test('a rejected upgrade is retried, and a rejected token rarely', async (t) => {
  const { server, follower, last } = await open(t);
  const first = await server.connection(0);
  first.send(snapshot(7, ['a']));
  await until(() => first.acked.length > 0);
  server.upgradeError = { status: 503, headers: { 'retry-after': '2' } };
  first.socket.terminate();
  await until(() => server.rejectedUpgrades > 1);
  const event = last('disconnected') as { code: number; retryInMs: number };
  t.equal(event.code, 503);
  t.ok(event.retryInMs >= 2_000 && event.retryInMs <= 2_250, `${event.retryInMs}`);
  server.upgradeError = { status: 401 };
  await until(() => last('refused') !== undefined);
  t.ok((last('refused') as { retryInMs: number }).retryInMs >= 60_000);
  t.ok(follower.copy.find('agent', 'a', 0, 0), 'kills stay active');
  server.upgradeError = undefined;
  t.equal((await server.connection(1)).since, `${EPOCH}.7`);
});

t.test('a new token is tried immediately, despite the old one’s backoff', async (t) => {
  const server = await startScripted();
  let token = 'old';
  const { follower, events } = follow([server.url], () => token, systemClock);
  t.teardown(async () => {
    follower.close();
    await server.close();
  });
  const first = await server.connection(0);
  first.send(snapshot(7, ['a']));
  await until(() => first.acked.length > 0);
  token = 'rotated';
  first.socket.close(4403);
  const second = await server.connection(1);
  t.equal(second.request.headers.authorization, 'Bearer rotated');
  const refused = events.find(({ type }) => type === 'refused') as { retryInMs: number };
  t.ok(refused.retryInMs >= 60_000, 'the old token backs off');
  server.upgradeError = { status: 429, headers: { 'retry-after': '60' } };
  second.socket.terminate();
  await until(() => server.rejectedUpgrades > 0);
  server.upgradeError = undefined;
  token = 'again';
  const third = await server.connection(2);
  t.equal(third.request.headers.authorization, 'Bearer again', 'a new token is not delayed');
});

t.test('after a system sleep it reconnects immediately, despite any backoff', async (t) => {
  const server = await startScripted();
  let sleptMs = 0;
  const clock = { ...systemClock, wallMs: () => systemClock.wallMs() + sleptMs };
  const { follower, events } = follow([server.url], () => 'secret', clock);
  t.teardown(async () => {
    follower.close();
    await server.close();
  });
  const first = await server.connection(0);
  first.send(snapshot(7, ['a']));
  await until(() => first.acked.length > 0);
  first.socket.pause();
  sleptMs += 3_600_000;
  t.ok((follower.copy.ageMs(currentMoment(clock)) ?? 0) >= 3_600_000, 'the list keeps aging');
  const second = await server.connection(1);
  const event = events.find(({ type }) => type === 'disconnected');
  matches(t, event, { reason: 'the machine resumed from sleep', retryInMs: 0 });
  second.socket.close(1013, '{"retryAfterMs":60000}');
  await until(() => !follower.isConnected);
  sleptMs += 3_600_000;
  t.equal((await server.connection(2)).since, `${EPOCH}.7`);
});

t.test('delayed frames do not reduce the list’s age', async (t) => {
  const { server, clock, follower } = await open(t);
  const first = await server.connection(0);
  first.send(snapshot(7, []));
  await until(() => first.acked.length > 0);
  const age = () => follower.copy.ageMs(currentMoment(clock)) ?? Infinity;
  clock.advance(6_000);
  first.send(heartbeat(7));
  await until(() => age() < 5_000);
  // The server keeps sending but ignores pings, so its frames may be arbitrarily old.
  first.socket.pause();
  clock.advance(12_000);
  first.send(delta(7, 8, ['late']));
  first.send(heartbeat(8));
  await until(() => follower.copy.version === 8);
  t.ok(age() >= 12_000, `${age()}`);
  first.socket.resume();
  await until(() => age() < 12_000);
});

t.test('it disconnects from a silent server, but not from a slow one', async (t) => {
  const { server, clock, follower } = await open(t);
  const first = await server.connection(0);
  first.send(snapshot(7, []));
  await until(() => first.acked.length > 0);
  for (let times = 0; times < 3; times += 1) {
    clock.advance(10_000);
    const answered = once(first.socket, 'pong');
    first.socket.ping();
    await answered;
  }
  t.equal(server.connections.length, 1, 'any bytes count as liveness');
  first.socket.pause();
  clock.advance(14_000);
  t.equal(follower.isConnected, true);
  await until(() => {
    clock.advance(1_000);
    return server.connections.length > 1;
  });
});

t.test('servers are tried in turn, and the token is read for each attempt', async (t) => {
  const servers = [await startScripted(), await startScripted()];
  let callCount = 0;
  const { follower } = follow(
    servers.map(({ url }) => url),
    async () => {
      callCount += 1;
      if (callCount === 2) throw new Error('the file is being replaced');
      return `token-${callCount}`;
    },
  );
  t.teardown(async () => {
    follower.close();
    for (const server of servers) await server.close();
  });
  const first = await servers[0]!.connection(0);
  first.socket.terminate();
  const second = await servers[0]!.connection(1);
  t.equal(second.request.headers.authorization, 'Bearer token-3', 'an unreadable token');
  second.socket.terminate();
  const third = await servers[1]!.connection(0);
  t.equal(third.request.headers.authorization, 'Bearer token-4');
});

t.test('backoff is capped, has jitter, and resets after a stable connection', async (t) => {
  const pause = new ReconnectPause(seededRandom(3));
  const grown: number[] = [];
  for (let failure = 1; failure <= 12; failure += 1) {
    pause.ended(0);
    grown.push(pause.nextMs());
  }
  grown.forEach((ms, index) => {
    const most = Math.min(PAUSE_MAX_MS, PAUSE_MIN_MS * 2 ** index);
    t.ok(ms >= most / 2 && ms <= most, `${index}: ${ms}`);
  });
  t.ok(new Set(grown).size === grown.length);
  pause.ended(5_000);
  t.ok(pause.nextMs() <= PAUSE_MIN_MS);
});

t.test('an invalid or missing URL is rejected immediately', async (t) => {
  const follow = (url: unknown) => followKillList({ url: url as string, token: 'x' });
  for (const url of [undefined, null, '', 'halos.example', 'ws://x', [], ['http://x', undefined]]) {
    t.throws(() => follow(url), /^url must be a URL/);
  }
});

/** An HTTP agent that connects to this server whatever the target. */
function agentTo(url: string): { readonly agent: Agent; readonly sockets: Socket[] } {
  const agent = new Agent();
  const sockets: Socket[] = [];
  agent.createConnection = () => {
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    sockets.push(socket);
    return socket;
  };
  return { agent, sockets };
}

t.test('it uses the given agent, and a silent server does not delay close', async (t) => {
  const server = await startScripted();
  t.teardown(() => server.close());
  const { agent, sockets } = agentTo(server.url);
  const list = followKillList({ url: 'http://halos.invalid', token: 'secret', agent });
  const first = await server.connection(0);
  first.send(snapshot(3, []));
  await list.ready();
  t.equal(list.version, 3);
  first.socket.pause();
  const closed = once(sockets[0] as Socket, 'close');
  const beganAtMs = systemClock.monotonicMs();
  list.close();
  await closed;
  t.ok(systemClock.monotonicMs() - beganAtMs < 10_000);
});

t.test('an ignored proxy environment variable is reported', async (t) => {
  t.equal(ignoredProxyNote({}), '');
  t.equal(ignoredProxyNote({ HTTP_PROXY: '' }), '');
  t.equal(ignoredProxyNote({ HTTP_PROXY: 'http://p:1', NODE_USE_ENV_PROXY: '1' }), '');
  for (const name of ['http_proxy', 'HTTPS_PROXY', 'ALL_PROXY']) {
    matches(
      t,
      ignoredProxyNote({ [name]: 'http://p:1' }),
      containing(`${name} is set but ignored`),
    );
  }
});

t.test('it reconnects although the token function hangs', async (t) => {
  const server = await startScripted();
  let calls = 0;
  const token = () => (++calls === 1 ? new Promise<string>(() => undefined) : 'secret');
  const { follower, events } = follow([server.url], token);
  t.teardown(async () => {
    follower.close();
    await server.close();
  });
  await until(() => follower.isConnected);
  matches(t, events[0], { type: 'disconnected', reason: 'reading the token timed out' });
});

t.test('it continues after a listener throws, and rethrows the exception', async (t) => {
  const server = await startScripted();
  const thrown: string[] = [];
  const afterTurn = (callback: () => void): void => {
    try {
      callback();
    } catch (error) {
      thrown.push((error as Error).message);
    }
  };
  const follower = new Follower({
    urls: [server.url],
    token: () => 'secret',
    clock: { ...hurriedClock(), afterTurn },
    random: seededRandom(1),
    onEvent: ({ type }) => {
      if (type !== 'heartbeat') throw new Error(type);
    },
  });
  t.teardown(async () => {
    follower.close();
    await server.close();
  });
  follower.start();
  const first = await server.connection(0);
  first.send(snapshot(1, ['a']));
  first.send(delta(1, 2, ['b']));
  first.send(heartbeat(2));
  await until(() => first.acked.length > 0);
  t.strictSame(first.acked, [2], 'a frame whose listener threw is not acknowledged');
  first.socket.terminate();
  await server.connection(1);
  t.strictSame(thrown.slice(0, 4), ['connected', 'list', 'change', 'disconnected']);
});
