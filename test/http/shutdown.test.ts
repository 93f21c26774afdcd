/** Readiness, draining and closing: no accepted request is cut off, and nothing leaks. */
import { connect, type Socket } from 'node:net';
import t from 'tap';
import { packAllowed } from '#actors/devices/contract.js';
import { systemClock, type Timer } from '#runtime/time/clock.js';
import { call } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  DEVICE_ID,
  startFront,
  until,
} from '../fixtures/http/http-front.js';
import { containing, matches, rejectsWith } from '../fixtures/match.js';

const get = (path: string, bearer: string): string =>
  `GET ${path} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${bearer}\r\n\r\n`;
const AUTHENTICATE = get('/api/v1/auth/device', CREDENTIAL);
const LIST = get('/api/v1/devices', ADMIN_TOKEN);

interface Connection {
  readonly socket: Socket;
  text(): string;
  isClosed(): boolean;
}

function open(port: number): Connection {
  const socket = connect(port, '127.0.0.1');
  let text = '';
  let closed = false;
  socket.on('data', (chunk) => {
    text += chunk.toString('latin1');
  });
  socket.on('close', () => {
    closed = true;
  });
  socket.on('error', () => undefined);
  return { socket, text: () => text, isClosed: () => closed };
}

t.test('readiness is reported with its reasons, and health never depends on it', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  matches(t, await call(front.url, 'GET', '/readyz'), { status: 200, json: { status: 'ready' } });
  front.server.setReadiness({ ready: false, reasons: ['storage is not writable'] });
  const response = await call(front.url, 'GET', '/readyz');
  matches(t, response, {
    status: 503,
    headers: { 'retry-after': '1', 'content-type': 'application/problem+json' },
    json: { code: 'not_ready', reasons: ['storage is not writable'], retryable: true },
  });
  matches(t, await call(front.url, 'HEAD', '/readyz'), { status: 503, text: '' });
  matches(t, await call(front.url, 'GET', '/healthz'), { status: 200, json: { status: 'ok' } });
  front.server.setReadiness({ ready: true, reasons: [] });
  t.equal((await call(front.url, 'GET', '/readyz')).status, 200);
});

t.test('a server is not ready until its readiness is set', async (t) => {
  const front = await startFront({ readiness: 'untold' });
  t.teardown(() => front.close());
  matches(t, await call(front.url, 'GET', '/readyz'), {
    status: 503,
    json: { reasons: ['starting'] },
  });
});

t.test('a client that stays connected after its response does not delay the drain', async (t) => {
  const front = await startFront({ respond: () => undefined });
  t.teardown(() => front.close());
  // This client reads the whole response but keeps its side of the connection open.
  const socket = connect({ port: front.port, host: '127.0.0.1', allowHalfOpen: true });
  t.teardown(() => socket.destroy());
  socket.write(AUTHENTICATE);
  socket.resume();
  await until(() => front.actor.calls.length === 1);
  const draining = front.server.drain(20_000);
  await new Promise(setImmediate);
  front.actor.calls[0]?.sink.answered(packAllowed(DEVICE_ID, 'ann'), 0);
  const answeredMs = Date.now();
  await draining;
  t.ok(Date.now() - answeredMs < 10_000, 'waits only for requests in transit');
});

t.test('requests in flight complete before their connections close', async (t) => {
  const pausesMs: number[] = [];
  const schedule = (callback: () => void, delayMs: number): Timer => {
    pausesMs.push(delayMs);
    return systemClock.schedule(callback, delayMs);
  };
  const clock = { ...systemClock, schedule };
  const front = await startFront({ respond: () => undefined, clock });
  t.teardown(() => front.close());
  const waiting = [open(front.port), open(front.port), open(front.port)];
  waiting[0]?.socket.write(AUTHENTICATE);
  waiting[1]?.socket.write(LIST);
  waiting[2]?.socket.write(AUTHENTICATE.replace('GET', 'HEAD'));
  await until(() => front.actor.calls.length === 3);
  front.server.stopAccepting();
  let drained = false;
  const draining = front.server.drain(20_000).then(() => {
    drained = true;
  });
  await until(() => pausesMs.length > 3);
  t.equal(drained, false, 'waits for in-flight requests');
  t.ok(Math.min(...pausesMs) >= 50, `no busy polling: ${pausesMs}`);
  for (const { kind, sink } of front.actor.calls) {
    const info = { items: [], epoch: '0123456789abcdef' };
    sink.answered(kind === 'list' ? info : packAllowed(DEVICE_ID, 'ann'), 0);
  }
  const answeredMs = Date.now();
  await draining;
  t.ok(Date.now() - answeredMs < 10_000, 'no further delay');
  await until(() => waiting.every(({ text }) => text().includes('\r\n\r\n')));
  for (const connection of waiting) {
    t.match(connection.text(), /^HTTP\/1\.1 200 OK/);
    matches(t, connection.text().toLowerCase(), containing('connection: close'));
  }
  await until(() => waiting.slice(0, 2).every((connection) => connection.isClosed()));
  front.server.close();
  await until(() => waiting.every((connection) => connection.isClosed()));
});

t.test('while draining, a keep-alive connection gets one more response and closes', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const kept = open(front.port);
  kept.socket.write(AUTHENTICATE);
  await until(() => kept.text().includes('"user":"ann"'));
  t.notMatch(kept.text().toLowerCase(), 'connection: close');
  front.server.stopAccepting();
  await front.server.drain(1000);
  kept.socket.write(LIST);
  await until(() => kept.isClosed());
  t.match(kept.text(), /HTTP\/1\.1 200 OK.*HTTP\/1\.1 200 OK/s);
});

t.test('a request that races the start of a drain is served before closing', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const kept = [open(front.port), open(front.port), open(front.port)];
  for (const { socket } of kept) socket.write(AUTHENTICATE);
  await until(() => kept.every(({ text }) => text().includes('"user":"ann"')));
  front.server.stopAccepting();
  const drained = front.server.drain(5000).then(() => front.server.close());
  // In the same event-loop iteration, so the drain's first check cannot have seen them.
  for (const { socket } of kept.slice(0, 2)) socket.write(LIST);
  await drained;
  await until(() => kept.every((connection) => connection.isClosed()));
  for (const { text } of kept.slice(0, 2)) {
    t.match(text(), /HTTP\/1\.1 200 OK.*HTTP\/1\.1 200 OK/s);
    matches(t, text().toLowerCase(), containing('connection: close'));
  }
  t.notMatch(
    kept[2]?.text().toLowerCase(),
    'connection: close',
    'an idle connection gets no close header',
  );
});

t.test('a request that arrives while a draining server is stalled is served', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const { socket, text, isClosed } = open(front.port);
  socket.write(AUTHENTICATE);
  await until(() => text().includes('"user":"ann"'));
  front.server.stopAccepting();
  const drained = front.server.drain(5000).then(() => front.server.close());
  // After this phase of the event loop, timers run before sockets are read.
  await new Promise(setImmediate);
  socket.write(LIST);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
  await drained;
  await until(isClosed);
  t.match(text(), /HTTP\/1\.1 200 OK.*HTTP\/1\.1 200 OK/s);
});

t.test('draining ends at its deadline, whatever is still in flight', async (t) => {
  const front = await startFront({ respond: () => undefined });
  t.teardown(() => front.close());
  const stuck = open(front.port);
  stuck.socket.write(AUTHENTICATE);
  await until(() => front.actor.calls.length === 1);
  const startedMs = Date.now();
  await front.server.drain(100);
  t.ok(Date.now() - startedMs >= 95, 'not before the deadline');
  t.equal(front.server.snapshot().inFlight, 1);
  front.server.close();
  await until(() => stuck.isClosed());
  t.equal(front.server.snapshot().inFlight, 0);
  front.actor.calls[0]?.sink.answered(packAllowed(DEVICE_ID, 'ann'), 0);
});

t.test('new connections are refused after stopAccepting', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  front.server.stopAccepting();
  front.server.stopAccepting();
  await rejectsWith(t, call(front.url, 'GET', '/healthz'), { code: 'ECONNREFUSED' });
});

t.test('close is idempotent, and listen can be called only once', async (t) => {
  const front = await startFront();
  await t.rejects(front.server.listen(), /before/);
  front.close();
  front.close();
  front.server.stopAccepting();
  await front.server.drain(10);
  await t.rejects(front.server.listen(), /before/);
  t.equal(front.server.snapshot().inFlight, 0);
});

t.test('an address in use causes an error that names it', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  await rejectsWith(t, startFront({ options: { port: front.port } }), {
    message: `cannot listen on 127.0.0.1:${front.port}`,
  });
  await t.rejects(startFront({ options: { trustedProxies: ['10.0.0.0/33'] } }), /10\.0\.0\.0\/33/);
});

t.test('a mutation is carried out even if its client disconnects', async (t) => {
  const front = await startFront({ respond: () => undefined });
  t.teardown(() => front.close());
  const gone = open(front.port);
  const body = '{"reason":"lost"}';
  gone.socket.write(
    `POST /api/v1/devices/${DEVICE_ID}/revoke HTTP/1.1\r\nHost: a\r\n` +
      `Content-Type: application/json\r\nAuthorization: Bearer ${ADMIN_TOKEN}\r\n` +
      `Content-Length: ${body.length}\r\n\r\n${body}`,
  );
  await until(() => front.actor.calls.length === 1);
  // A plain close could also be a half-close by a waiting client: see old-clients.test.ts.
  gone.socket.resetAndDestroy();
  await until(() => front.server.snapshot().inFlight === 0);
  front.actor.calls[0]?.sink.answered({ failure: 'overloaded' }, 0);
  await until(() => front.log.lines.length === 1);
  matches(t, front.log.lines, [{ code: 'aborted', status: 0, method: 'POST' }]);
  matches(t, front.server.snapshot(), { aborted: 1 });
});
