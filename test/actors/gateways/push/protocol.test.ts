/** The `halo.kill-list.v1` protocol, over real sockets to a dedicated HTTP server. */

import t from 'tap';
import { pushFamilies } from '#actors/gateways/push/metrics.js';
import { STREAM_PATH } from '#actors/gateways/push/routes.js';
import { SESSION_COOKIE } from '#http/callers/user-callers.js';
import { renderMetrics } from '#http/metrics/text-format.js';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { call, rawRequest } from '#test/fixtures/http/http-client.js';
import { freshSecret, SESSIONS, until } from '#test/fixtures/http/http-front.js';
import { GATEWAY_TOKEN, PushFront } from '#test/fixtures/http/push-front.js';
import { GatewayList, NotUpgraded, StreamClient } from '#test/fixtures/http/stream-client.js';
import { containing, matches } from '#test/fixtures/match.js';
import { appliesHere } from '#test/fixtures/restricted.js';

async function start(t: { teardown(close: () => void): void }): Promise<PushFront> {
  const push = await PushFront.start();
  t.teardown(() => push.close());
  await until(() => push.front.server.snapshot().push?.version === 0);
  return push;
}

async function rejectionOf(opened: Promise<StreamClient>): Promise<NotUpgraded> {
  try {
    (await opened).destroy();
  } catch (error) {
    if (error instanceof NotUpgraded) return error;
    throw error;
  }
  throw new Error('it was upgraded');
}

t.test('without since, a client gets a snapshot and then deltas', async (t) => {
  const push = await start(t);
  push.kill('a');
  const client = await push.open();
  await until(() => client.frames.length > 0);
  matches(t, client.frames[0], {
    type: 'snapshot',
    epoch: push.epoch,
    version: 1,
    entries: [{ kind: 'agent', id: 'a', by: 'root', at: '2026-01-01T00:00:00.000Z' }],
    more: false,
  });
  push.kill('b');
  await until(() => client.list.version === 2);
  push.lift('a');
  await until(() => client.list.version === 3);
  matches(t, client.ofType('delta'), [
    { type: 'delta', from: 1, version: 2, set: [{ id: 'b' }], lift: [] },
    { type: 'delta', from: 2, version: 3, set: [], lift: [{ kind: 'agent', id: 'a' }] },
  ]);
});

t.test('a current client gets a heartbeat immediately, and a stale one a delta', async (t) => {
  const push = await start(t);
  push.kill('a');
  push.kill('b');
  const current = await push.open({ since: push.position });
  await until(() => current.frames.length > 0);
  matches(t, current.frames[0], { type: 'heartbeat', version: 2, asOf: /^\d{4}-.*Z$/ });
  const behind = await push.open({ since: `${push.epoch}.0` });
  await until(() => behind.frames.length > 0);
  matches(t, behind.frames[0], {
    type: 'delta',
    from: 0,
    version: 2,
    set: [{ id: 'a' }, { id: 'b' }],
  });
});

t.test('a foreign or invalid since gets a snapshot, and a future one must retry', async (t) => {
  const push = await start(t);
  push.kill('a');
  const other = await push.open({ since: 'fedcba9876543210.1' });
  await until(() => other.frames.length > 0);
  t.equal(other.frames[0].type, 'snapshot');
  for (const since of ['7', '', 'x.1', `${push.epoch}.01`, `${push.epoch}.${'9'.repeat(20)}`]) {
    const unread = await push.open({ since });
    await until(() => unread.frames.length > 0);
    matches(t, unread.frames[0], { type: 'snapshot', version: 1 }, `“${since}” gets a snapshot`);
  }
  const ahead = await push.open({ since: `${push.epoch}.2` });
  await until(() => ahead.closed !== undefined);
  t.equal(ahead.closed?.code, 1013);
  t.strictSame(ahead.frames, []);
  const old = await start(t);
  for (let id = 0; id < 1_100; id += 1) old.kill(`a${id}`);
  const unknown = await old.open({ since: `${old.epoch}.5` });
  await until(() => unknown.list.version === 1_100);
  t.strictSame(unknown.ofType('delta'), []);
  t.ok(unknown.frames.length > 1, 'a long snapshot is paged');
  t.equal(unknown.list.entries.size, 1_100);
});

t.test('new connections wait for a catch-up read, shared per event-loop iteration', async (t) => {
  const push = await start(t);
  const before = push.calls.length;
  push.isBroadcasting = false;
  push.kill('a');
  const clients = await Promise.all(
    Array.from({ length: 50 }, () => push.open({ since: `${push.epoch}.0` })),
  );
  await until(() => clients.every(({ frames }) => frames.length > 0));
  for (const { frames } of clients) matches(t, frames[0], { type: 'delta', from: 0, version: 1 });
  const calls = push.calls.slice(before);
  await t.test('fewer than 30 reads serve them', async (t) => {
    if (!appliesHere(t, 'catch-up reads shared by new connections')) return;
    t.ok(calls.length < 30, `${calls.length} calls for 50 connections`);
  });
});

t.test(
  'a kill that happens during a long snapshot comes after it, once and in order',
  async (t) => {
    const push = await start(t);
    push.kill(...Array.from({ length: 900 }, (_, id) => `a${id}`));
    const opening = push.open();
    await until(() => push.front.server.snapshot().push?.streams === 1);
    push.kill('late');
    const client = await opening;
    await until(() => client.list.version === 901);
    t.strictSame(client.list.faults, []);
    t.equal(client.list.entries.size, 901);
    t.ok(client.ofType('snapshot').length > 8);
    t.ok(client.ofType('snapshot').every(({ version }) => version >= 900));
  },
);

const UPGRADE = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  'sec-websocket-protocol': 'halo.kill-list.v1',
};

t.test('a request is rejected before the upgrade with the usual error responses', async (t) => {
  const push = await start(t);
  const { url } = push.front;
  const open = (options: object) => rejectionOf(StreamClient.open(url, options));
  const token = GATEWAY_TOKEN;
  matches(t, await open({}), { status: 401, code: 'credential_missing' });
  const cookie = `${SESSION_COOKIE}=${SESSIONS.get('admin')}`;
  const upgrade = { ...UPGRADE, cookie, 'sec-fetch-site': 'same-origin' };
  const person = await call(url, 'GET', STREAM_PATH, { headers: upgrade });
  matches(t, person.json, { status: 401, code: 'credential_missing' }, 'gateway tokens only');
  matches(t, await open({ token: freshSecret('gateway') }), { status: 401, code: 'token_unknown' });
  matches(t, await open({ token, protocol: '' }), { status: 400, code: 'headers_invalid' });
  matches(t, await open({ token, protocol: 'other.v1' }), { status: 400 });
  push.failing = failure('store_unavailable');
  matches(t, await open({ token }), { status: 503, code: 'store_unavailable' });
  push.failing = undefined;
  const several = await push.open({ protocol: 'x, halo.kill-list.v1' });
  await until(() => several.frames.length > 0);
});

t.test('connections are rejected until the list is loaded', async (t) => {
  const push = await PushFront.start();
  t.teardown(() => push.close());
  push.failing = failure('store_unavailable');
  matches(t, await rejectionOf(push.open()), { status: 503, code: 'store_unavailable' });
  push.failing = undefined;
  await until(() => push.calls.filter((kind) => kind === 'list').length > 1);
  const client = await push.open();
  await until(() => client.frames.length > 0);
});

t.test('a future ack or any other message closes the connection', async (t) => {
  const push = await start(t);
  push.kill('a');
  for (const [text, reason] of [
    ['{"type":"ack","version":2}', 'ack of the future'],
    ['no json', 'not an ack'],
    ['{"type":"hello"}', 'not an ack'],
    ['{"type":"ack","version":-1}', 'not an ack'],
    ['{"type":"ack","version":"1"}', 'not an ack'],
    ['[]', 'not an ack'],
    ['null', 'not an ack'],
    [`{"type":"ack","version":1${' '.repeat(300)}}`, 'not an ack'],
  ] as const) {
    const client = await push.open();
    await until(() => client.frames.length > 0);
    client.send(text);
    await until(() => client.closed !== undefined);
    t.strictSame(client.closed, { code: 1008, reason }, text.slice(0, 40));
  }
  const sender = await push.open();
  await until(() => sender.frames.length > 0);
  for (let count = 0; count < 200; count += 1) sender.ack(1);
  await until(() => sender.closed !== undefined);
  t.strictSame(sender.closed, { code: 1008, reason: 'too many frames' });
  const pinger = await push.open();
  await until(() => pinger.frames.length > 0);
  for (let count = 0; count < 60; count += 1) pinger.ping();
  await until(() => pinger.pongs === 60);
  t.equal(pinger.closed, undefined, 'a client may ping');
  for (let count = 0; count < 60; count += 1) pinger.ping();
  await until(() => pinger.closed !== undefined);
  t.strictSame(pinger.closed, { code: 1008, reason: 'too many pings' });
});

t.test('a gateway’s lowest acknowledged version is reported once a second', async (t) => {
  const push = await start(t);
  push.kill('a');
  const one = await push.open();
  const other = await push.open();
  await until(() => one.frames.length > 0 && other.frames.length > 0);
  one.ack(1);
  const reported = (ackVersion: number, connections: number) => () =>
    push.reports.some(({ gateways }) =>
      gateways.some((of) => of.ackVersion === ackVersion && of.connections === connections),
    );
  await until(reported(0, 2));
  other.ack(1);
  await until(reported(1, 2));
  matches(t, push.reports.at(-1), { epoch: push.epoch, gateways: [{ gateway: 'gw_1' }] });
  t.ok(push.reports.length <= 4, 'in batches');
  matches(t, push.front.server.snapshot().push, { streams: 2, gateways: 1, gatewaysBehind: 0 });
  one.destroy();
  other.destroy();
  await until(() => push.reports.at(-1)?.gateways.length === 0);
  matches(t, push.front.server.snapshot().push, { streams: 0, opened: 2 });
});

t.test('an invalidated token closes only its own connections', async (t) => {
  const push = await start(t);
  const token = freshSecret('gateway');
  push.tokens.set(digestOf(token), 'gw_2');
  const kept = await push.open();
  const removed = await push.open({ token });
  push.front.server.onBroadcast('gateways', { type: 'ended', credentials: [digestOf(token)] });
  await until(() => removed.closed !== undefined);
  t.equal(removed.closed?.code, 4403);
  t.equal(kept.closed, undefined);
  const missed = await push.open({ token });
  const live = { type: 'live', credentials: [digestOf(GATEWAY_TOKEN)] };
  push.front.server.onBroadcast('gateways', live);
  await until(() => missed.closed !== undefined);
  t.equal(missed.closed?.code, 4403, 'also if the actor was down');
  t.equal(kept.closed, undefined);
});

t.test('connections per token are limited', async (t) => {
  const push = await start(t);
  await Promise.all(Array.from({ length: 100 }, () => push.open()));
  matches(t, await rejectionOf(push.open()), { status: 429, code: 'too_many_streams' });
  push.clients[0]?.destroy();
  await until(() => push.front.server.snapshot().push?.streams === 99);
  await push.open();
});

t.test('a new epoch closes all connections, which restart with a snapshot', async (t) => {
  const push = await start(t);
  push.kill('a');
  const client = await push.open();
  await until(() => client.frames.length > 0);
  push.epoch = 'fedcba9876543210';
  push.entries.clear();
  push.confirm();
  await until(() => client.closed !== undefined);
  t.equal(client.closed?.code, 1012);
  matches(t, JSON.parse(client.closed?.reason ?? ''), { retryAfterMs: Number });
  const again = await push.open({ since: `0123456789abcdef.1` });
  await until(() => again.frames.length > 0);
  matches(t, again.frames, [{ type: 'snapshot', epoch: push.epoch, version: 1, entries: [] }]);
});

t.test('the old epoch’s snapshot is not sent if a reconnect finds the new epoch', async (t) => {
  const push = await start(t);
  push.kill('a');
  const client = await push.open();
  await until(() => client.frames.length > 0);
  push.epoch = 'fedcba9876543210';
  push.entries.clear();
  const again = await push.open();
  await until(() => again.frames.length > 0);
  matches(t, again.frames[0], { type: 'snapshot', epoch: push.epoch });
  t.strictSame(again.frames[0]?.entries, []);
});

t.test('a closed WebSocket is subtracted from the open connections once', async (t) => {
  const push = await start(t);
  const snapshot = () => push.front.server.snapshot();
  const client = await push.open();
  await until(() => snapshot().push?.streams === 1);
  client.destroy();
  await until(() => snapshot().push?.streams === 0);
  t.equal(snapshot().connections.open, 0);
});

t.test('shutdown sends every connection a retry delay', async (t) => {
  const push = await start(t);
  const clients = await Promise.all(Array.from({ length: 20 }, () => push.open()));
  await until(() => clients.every(({ frames }) => frames.length > 0));
  push.front.server.stopAccepting();
  await push.front.server.drain(1_000);
  // Only a shutdown can close them: a healthy connection stays open for minutes.
  await until(() => clients.every(({ closed }) => closed !== undefined), 20_000);
  const waits = clients.map(({ closed }) => {
    t.equal(closed?.code, 1012);
    return JSON.parse(closed?.reason ?? '').retryAfterMs as number;
  });
  t.ok(waits.every((wait) => wait >= 0 && wait <= 2_000));
  t.ok(new Set(waits).size > 10, 'delays are jittered');
});

t.test('missed broadcasts cause one list reload and a delta to open connections', async (t) => {
  const push = await start(t);
  const client = await push.open({ list: new GatewayList() });
  await until(() => client.frames.length > 0);
  push.isBroadcasting = false;
  push.kill('a', 'b');
  push.lift('a');
  push.isBroadcasting = true;
  push.kill('c');
  await until(() => client.list.version === 4);
  t.strictSame(client.list.names, ['agent/b', 'agent/c']);
  t.strictSame(client.list.faults, []);
  t.equal(client.ofType('snapshot').length, 1);
  push.broadcast({ type: 'unchanged', epoch: push.epoch, version: 3, asOfMs: 1 });
  push.kill('d');
  await until(() => client.list.version === 5);
  t.strictSame(client.list.faults, [], 'late updates undo nothing');
});

t.test('push activity is exported as metrics', async (t) => {
  const push = await start(t);
  push.kill('a');
  const client = await push.open();
  await until(() => client.frames.length > 0);
  await push.open({ since: push.position });
  client.send('?');
  await until(() => client.closed !== undefined);
  const fronts = [push.front.server.snapshot()];
  const snapshot = { fronts, actors: [], others: pushFamilies(fronts) };
  const text = await renderMetrics(snapshot);
  for (const line of [
    'halo_push_streams 1',
    'halo_push_gateways 1',
    'halo_push_gateways_behind 0',
    'halo_kill_list_version 1',
    'halo_push_streams_opened_total{resumed="true"} 1',
    'halo_push_streams_opened_total{resumed="false"} 1',
    'halo_push_closed_total{code="1008"} 1',
  ]) {
    matches(t, text, containing(line));
  }
});

t.test('a request without an upgrade gets 426', async (t) => {
  const push = await start(t);
  const path = '/api/v1/kill-list/stream';
  for (const sent of [{}, { bearer: GATEWAY_TOKEN }, { headers: { upgrade: 'websocket' } }]) {
    matches(t, await call(push.front.url, 'GET', path, sent), {
      status: 426,
      headers: { upgrade: 'websocket', connection: /upgrade/i },
      json: { code: 'upgrade_required' },
    });
  }
  matches(t, await call(push.front.url, 'HEAD', path), { status: 426, text: '' });
  matches(t, await call(push.front.url, 'DELETE', path), {
    status: 405,
    headers: { allow: 'GET, HEAD' },
  });
});

t.test('only a request with all upgrade headers becomes a WebSocket connection', async (t) => {
  const push = await start(t);
  const send = async (...lines: string[]): Promise<string | undefined> => {
    const head = [
      'GET /api/v1/kill-list/stream HTTP/1.1',
      'Host: a',
      `Authorization: Bearer ${GATEWAY_TOKEN}`,
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==',
      'Sec-WebSocket-Protocol: halo.kill-list.v1',
      ...lines,
    ];
    const bytes = Buffer.from(`${head.join('\r\n')}\r\n\r\n`, 'latin1');
    const { text } = await rawRequest(push.front.port, bytes);
    return /^HTTP\/1\.1 (\d+)/.exec(text)?.[1];
  };
  const version = 'Sec-WebSocket-Version: 13';
  const websocket = 'Upgrade: websocket';
  for (const connection of [
    ['Connection: Upgrade'],
    ['Connection: keep-alive, Upgrade'],
    ['Connection: keep-alive', 'Connection: upgrade'],
  ]) {
    t.equal(await send(version, 'Upgrade: WebSocket', ...connection), '101', connection.join());
  }
  for (const lines of [
    [version],
    [version, websocket],
    [version, 'Connection: Upgrade'],
    [version, 'Upgrade: h2c', 'Connection: Upgrade'],
    [version, 'Upgrade: websocket, h2c', 'Connection: Upgrade'],
    [websocket, 'Connection: Upgrade'],
    [websocket, 'Connection: Upgrade', 'Sec-WebSocket-Version: 8'],
    // The library treats any five-byte first value as `close`, and crashes on upgrading it.
    ...[
      'close',
      'Close',
      'close, Upgrade',
      'Upgrade,CLOSE',
      'x-abc',
      'ab\xc3\xa9d',
      'a\xe2\x82bc',
    ].map((connection) => [version, websocket, `Connection: ${connection}`, 'Connection: Upgrade']),
    [version, websocket, 'Connection: Upgrade', 'Connection: close'],
  ]) {
    t.equal(await send(...lines), '426', lines.join());
  }
  t.equal((await call(push.front.url, 'GET', '/healthz')).status, 200);
});
