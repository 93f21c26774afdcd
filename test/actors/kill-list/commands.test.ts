/** Requests and output of `halo kill`, `lift` and `gateway`, against a mock server. */
import { chmodSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runHalo } from '#apps/halo/program.js';
import type { Console } from '#command-line/program/console.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import {
  delta,
  EPOCH,
  heartbeat,
  type ScriptedServer,
  snapshot,
  startScripted,
} from '../../fixtures/mocks/kill-list.js';
import { until } from '../../fixtures/replicas/toy-actor.js';

keepAlive(t);

const TOKEN = 'x'.repeat(40);
const ENTRY = {
  kind: 'agent',
  id: 'a/b',
  reason: 'leaked',
  by: 'ops',
  at: '2026-01-31T12:00:00.000Z',
};
const killed = { epoch: EPOCH, version: 8, entry: ENTRY };
const gateway = (name: string, ackVersion?: number): object => ({
  id: `gw_${name}`,
  name,
  createdAt: '2026-01-31T12:00:00.000Z',
  connections: ackVersion === undefined ? 0 : 1,
  ...(ackVersion === undefined ? {} : { ackVersion, ackAt: '2026-01-31T12:00:01.000Z' }),
});
const list = (items: readonly object[], version = 8, epoch = EPOCH): object => ({
  items,
  epoch,
  version,
});

function haloAt(t: Test, url: string, confirm?: Console['confirm'], columns?: number) {
  const tokenFile = join(t.testdir({ token: `ops:${TOKEN}\n` }), 'token');
  chmodSync(tokenFile, 0o600);
  return async (...args: string[]) => {
    const output = { out: '', err: '' };
    const exitCode = await runHalo(args, {
      ...(confirm === undefined ? {} : { confirm }),
      ...(columns === undefined ? {} : { columns }),
      environment: { HALO_URL: url, HALO_TOKEN_FILE: tokenFile },
      out: (text) => {
        output.out += text;
      },
      err: (text) => {
        output.err += text;
      },
    });
    return { exitCode, ...output };
  };
}

/** A server that records requests and returns scripted responses, repeating the last one. */
async function mockServer(t: Test, responses: readonly object[]) {
  const asked: string[] = [];
  const bodies: string[] = [];
  const rest = [...responses];
  const server = createServer((request: IncomingMessage, response: ServerResponse) => {
    let body = '';
    request.on('data', (chunk: Buffer) => {
      body += chunk.toString();
    });
    request.on('end', () => {
      // The name check runs concurrently with the kill, so it must not take a scripted response.
      if (request.url?.startsWith('/api/v1/names/')) return void response.end('{}');
      asked.push(`${request.method} ${request.url}`);
      bodies.push(body);
      const value = rest.length > 1 ? rest.shift() : rest[0];
      response.writeHead(200, { 'content-type': 'application/json' });
      response.end(JSON.stringify(value));
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => {
    server.close();
    server.closeAllConnections();
  });
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { asked, bodies, url, halo: haloAt(t, url) };
}

t.test('kill prints the active entry and its version', async (t) => {
  const { asked, bodies, halo } = await mockServer(t, [killed]);
  const { exitCode, out } = await halo('kill', 'agent', 'a/b', '--reason', 'leaked');
  t.equal(exitCode, 0);
  t.equal(out, 'killed   agent a/b\nreason   leaked\nby       ops\nexpires  never\nversion  8\n');
  t.strictSame(asked, ['PUT /api/v1/kill-list/agent/a%2Fb?shorten=false']);
  t.strictSame(bodies, ['{"reason":"leaked"}']);
  const json = await halo('kill', 'agent', 'a/b', '--reason', 'leaked', '--json');
  t.strictSame(JSON.parse(json.out), killed);
});

t.test('kills are listed, and a kind can still be named list', async (t) => {
  const at = '2026-01-31T12:00:00.000Z';
  const entries = [
    { kind: 'agent', id: 'runaway', reason: 'leaked', by: 'ops', at },
    { kind: 'user', id: 'ann', reason: 'left', by: 'ops', at, expiresAt: at },
  ];
  const list = { epoch: 'e', version: 8, asOf: at, entries };
  const { asked, halo } = await mockServer(t, [list, { ...list, entries: [] }, killed]);
  t.equal(
    (await halo('kill', 'list')).out,
    [
      'KIND   ID       KILLED (UTC)      EXPIRES (UTC)     BY   REASON',
      'agent  runaway  2026-01-31 12:00  never             ops  leaked',
      'user   ann      2026-01-31 12:00  2026-01-31 12:00  ops  left',
      '',
    ].join('\n'),
  );
  t.equal((await halo('kill', 'list')).out, 'No active kills.\n');
  await halo('kill', 'list', 'x', '--reason', 'r');
  t.strictSame(asked, [
    'GET /api/v1/kill-list',
    'GET /api/v1/kill-list',
    'PUT /api/v1/kill-list/list/x?shorten=false',
  ]);
  matches(t, await halo('kill', 'agent', '--reason', 'r'), {
    exitCode: 2,
    err: /a kind and an ID/,
  });
});

t.test('an unknown kind, device or user causes a warning and a confirmation prompt', async (t) => {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(`${request.method} ${request.url}`);
    const isNoDevice = request.url === '/api/v1/devices/dev_none';
    const unknown = { title: 'Device not found', code: 'device_not_found', status: 404 };
    if (request.url === '/api/v1/devices/dev_unrouted')
      return void response.writeHead(404).end('{"title":"Not Found","code":"route_unknown"}');
    const user = request.url === '/api/v1/users/dev_none' ? { known: false } : {};
    response.writeHead(isNoDevice ? 404 : 200);
    response.end(JSON.stringify(isNoDevice ? unknown : { ...killed, ...user }));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  t.teardown(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const kill = ['kill', '--reason', 'r'];
  const warnings = {
    agnet: /^halo: agnet is a custom kind; the built-in kinds are device, user, team, .*\n$/,
    device: /^halo: no device has the ID dev_none; `halo devices` lists them\n$/,
    user: /^halo: unknown user dev_none: .*\n$/,
  };
  for (const [kind, err] of Object.entries(warnings)) {
    const script = haloAt(t, url);
    matches(t, await script(...kill, kind, ' dev_none '), {
      exitCode: 1,
      out: /^killed/,
      err: /\nhalo: the kill is stored, but stops nothing now/,
    });
    t.ok(
      requests.includes(`PUT /api/v1/kill-list/${kind}/dev_none?shorten=false`),
      'whitespace is trimmed',
    );
    requests.length = 0;
    const no = await haloAt(t, url, async () => false)(...kill, kind, 'dev_none');
    matches(t, no, { exitCode: 1, out: '', err: /\nhalo: nothing was killed\n$/ });
    t.notOk(requests.some((line) => line.startsWith('PUT')));
    const yes = await haloAt(t, url, async () => true)(...kill, kind, 'dev_none');
    matches(t, yes, { exitCode: 0, out: /^killed/, err });
    const unasked = haloAt(t, url, () => Promise.reject(new Error('asked')));
    matches(t, await unasked(...kill, kind, 'dev_none', '--yes'), { exitCode: 0, err });
  }
  const known = await haloAt(t, url, async () => false)(...kill, 'device', 'dev_1');
  matches(t, known, { exitCode: 0, err: '' });
  const unrouted = await haloAt(t, url, async () => false)(...kill, 'device', 'dev_unrouted');
  matches(t, unrouted, { exitCode: 0, err: '' }, 'a lookup without a route prevents no kill');
});

t.test('a kill expires after a duration or at a time', async (t) => {
  const { bodies, halo } = await mockServer(t, [killed]);
  const startMs = Date.now();
  await halo('kill', 'agent', 'a', '--reason', 'r', '--expires-in', '1h');
  const { expiresAt } = JSON.parse(bodies[0] ?? '');
  const inMs = Date.parse(expiresAt) - startMs;
  t.ok(inMs >= 3_600_000 && inMs < 3_610_000, `${inMs}`);
  await halo('kill', 'agent', 'a', '--reason', 'r', '--expires-at', '2099-01-31T13:00:00+01:00');
  t.equal(JSON.parse(bodies[1] ?? '').expiresAt, '2099-01-31T12:00:00.000Z');
});

t.test('--wait returns when every gateway has acknowledged that kill', async (t) => {
  const { asked, halo } = await mockServer(t, [
    killed,
    list([gateway('east', 7), gateway('west', 5)]),
    list([gateway('east', 8), gateway('west')]),
    list([gateway('east', 9), gateway('west', 8)], 9),
  ]);
  const startMs = Date.now();
  const { exitCode, out } = await halo('kill', 'agent', 'a', '--reason', 'r', '--wait');
  t.equal(exitCode, 0);
  t.match(out, /known {4}by every connected gateway\n$/, 'later kills need no ack');
  t.strictSame([...new Set(asked.slice(1))], ['GET /api/v1/gateways?limit=500']);
  t.ok(Date.now() - startMs >= 2_500, 'waits for new connections');
});

t.test('--wait reports the stored kill before it waits', async (t) => {
  const kill = ['kill', 'agent', 'a/b', '--reason', 'r', '--wait', '--timeout', '300ms'];
  const unreadable = () => mockServer(t, [killed, {}]);
  const piped = await (await unreadable()).halo(...kill);
  matches(t, piped, { exitCode: 1, out: /^killed +agent a\/b\n/, err: /the kill is stored, but/ });
  const json = await (await unreadable()).halo(...kill, '--json');
  matches(t, json, { out: /^$/, err: /^halo: Killed agent a\/b\..* The kill is stored\./ });
  const { url } = await mockServer(t, [killed, list([gateway('east', 8)])]);
  const { out } = await haloAt(t, url, undefined, 200)(...kill);
  t.match(
    out,
    /^Killed agent a\/b\..* The kill is stored\. Waiting up to 0.3 s .*\nknown +by every/,
  );
});

t.test('--wait names gateways that miss the timeout and exits with code 1', async (t) => {
  const kill = ['kill', 'agent', 'a', '--reason', 'r', '--wait', '--timeout', '300ms'];
  const waited = async (gateways: readonly object[], ...more: readonly string[]) => {
    const { halo } = await mockServer(t, [killed, list(gateways)]);
    const { exitCode, out } = await halo(...kill, ...more);
    return [exitCode, /known {4}(.*)\n$/.exec(out)?.[1]];
  };
  const behind = 'not by east (gw_east, at version 7), west (gw_west, at version 0)';
  t.strictSame(await waited([gateway('east', 7), gateway('west', 0)]), [1, behind]);
  const absent = '0 connected; not connected: edge-1';
  t.strictSame(await waited([gateway('edge-1')]), [1, absent], 'no ack means unconfirmed');
  t.strictSame(await waited([gateway('edge-1')], '--connected-only'), [0, absent]);
  t.strictSame(await waited([]), [1, '0 connected']);
  const partly = 'by every connected gateway; not connected: edge-1';
  t.strictSame(await waited([gateway('east', 8), gateway('edge-1')]), [1, partly]);
  const { halo } = await mockServer(t, [killed, list([], 1, 'ffffffffffffffff')]);
  matches(t, await halo(...kill), { exitCode: 1, err: /storage history changed/ });
});

t.test('lift prints the version, and reports when nothing was killed', async (t) => {
  const seen = { epoch: EPOCH, version: 8, asOf: ENTRY.at, entries: [] };
  const answer = { epoch: EPOCH, version: 9, checked: true };
  const { asked, halo } = await mockServer(t, [
    seen,
    { ...answer, lifted: true },
    seen,
    { ...answer, lifted: false },
    { ...seen, entries: [{ ...ENTRY, kind: 'user', id: 'ann@example.com' }] },
    { ...answer, lifted: false },
  ]);
  const lift = ['lift', 'user', 'Ann B'];
  matches(t, await halo(...lift), { out: 'version  9\n', err: '' });
  matches(t, await halo(...lift), {
    exitCode: 0,
    out: 'lifted   nothing: user Ann B was not killed\nversion  9\n',
  });
  matches(t, await halo('lift', 'user', 'ann'), { exitCode: 1, err: /mean user ann@example.com/ });
  t.equal(asked[1], `DELETE /api/v1/kill-list/user/Ann%20B?seen=${EPOCH}.8`);
});

t.test('the list shows each cause, and a lift reports what still blocks the user', async (t) => {
  const own = { type: 'administrator', reason: 'leaked', by: 'ops', at: ENTRY.at };
  const left = { ...own, type: 'deactivation', reason: 'Ann has left', by: 'okta' };
  const entry = { ...ENTRY, kind: 'user', id: 'ann', causes: [own, left] };
  const list = { epoch: EPOCH, version: 8, asOf: ENTRY.at, entries: [entry] };
  const { asked, halo } = await mockServer(t, [
    list,
    { epoch: EPOCH, version: 9, lifted: true, remaining: [left] },
    { ...list, entries: [] },
    { epoch: EPOCH, version: 9, lifted: false, deprovisioned: true },
    { ...list, entries: [{ ...entry, causes: [left] }] },
    { epoch: EPOCH, version: 9, lifted: true },
    list,
    { items: [], more: false },
  ]);
  matches(t, await halo('lift', 'user', 'Ann'), {
    exitCode: 0,
    out: /^lifted +the administrator’s kill of user Ann\nremains +Ann has left \(okta\)\n/,
    err: /stays killed\. Ann has left .* reactivate the user/,
  });
  t.equal(asked[1], `DELETE /api/v1/kill-list/user/Ann?cause=administrator&seen=${EPOCH}.8`);
  t.match((await halo('lift', 'user', 'ann')).err, /deprovisioned.* halo user reinstate ann/);
  t.match((await halo('lift', 'user', 'ann')).err, /lifted a deactivation.* halo kill user ann/);
  t.match(
    (await halo('kill', 'list')).out,
    /ann +administrator .*leaked\n.*ann +deactivation .*left/,
  );
});

t.test('on a terminal, a lift asks before it ends a deactivation', async (t) => {
  const causes = [{ type: 'deactivation', reason: 'Ann has left', by: 'okta', at: ENTRY.at }];
  const entries = [{ ...ENTRY, kind: 'user', id: 'ann', causes }];
  const { asked, url } = await mockServer(t, [
    { epoch: EPOCH, version: 8, asOf: ENTRY.at, entries },
  ]);
  const declined = await haloAt(t, url, async () => false)('lift', 'user', 'ann');
  matches(t, declined, { exitCode: 1, err: /Ann has left.*nothing was lifted/s });
  t.strictSame(asked, ['GET /api/v1/kill-list']);
});

t.test('a kill says what it did to an earlier one, and shortens it only if told', async (t) => {
  const kill = ['kill', 'agent', 'a/b', '--reason', 'pause', '--expires-at', '2099-01-01T00:00Z'];
  const temporary = { ...ENTRY, reason: 'pause', expiresAt: '2099-01-01T00:00:00.000Z' };
  const { asked, halo } = await mockServer(t, [
    { ...killed, outcome: 'kept' },
    { epoch: EPOCH, version: 8, asOf: ENTRY.at, entries: [] },
    { ...killed, entry: temporary, outcome: 'replaced', replaced: ENTRY },
    { ...killed, outcome: 'replaced', replaced: temporary },
    { ...killed, entry: temporary, outcome: 'created' },
  ]);
  matches(t, await halo(...kill), {
    exitCode: 0,
    out: /\nexpires {2}never\n/,
    err: /already killed permanently by ops \(leaked\), and that kill stays\. .* --shorten\.\n$/,
  });
  t.match((await halo(...kill, '--shorten')).err, /permanently by ops .* this shortens that/);
  t.match((await halo(...kill.slice(0, 5))).err, /killed until 2099.* this extends that/);
  t.equal((await halo(...kill)).err, '');
  t.strictSame(
    asked.flatMap((request) => request.split('?shorten=').slice(1)),
    ['false', `true&seen=${EPOCH}.8`, 'false', 'false'],
  );
  matches(t, await halo(...kill.slice(0, 5), '--shorten'), { exitCode: 2, err: /requires --exp/ });
});

t.test('the gateway list fetches every page', async (t) => {
  const { asked, halo } = await mockServer(t, [
    { ...list([gateway('east', 7)]), next: 'c1' },
    { ...list([gateway('west', 8)], 9), next: 'c2' },
    list([gateway('idle')], 9),
  ]);
  const { value } = JSON.parse(`{"value":${(await halo('gateway', '--json')).out}}`);
  matches(t, value, { items: [{ name: 'east' }, { name: 'west' }, { name: 'idle' }], version: 9 });
  t.notOk('next' in value);
  t.strictSame(asked, [
    'GET /api/v1/gateways?limit=500',
    'GET /api/v1/gateways?limit=500&cursor=c1',
    'GET /api/v1/gateways?limit=500&cursor=c2',
  ]);
});

t.test('gateways are listed with their versions, created, rotated and removed', async (t) => {
  const { asked, bodies, halo } = await mockServer(t, [
    list([gateway('east', 8), gateway('west', 5), gateway('idle')]),
    list([]),
    { id: 'gw_1', name: 'edge', token: 'halo_gateway_x' },
    { version: 'v1' },
    { token: 'halo_gateway_y' },
    { id: 'gw_1', removedAt: '2026-01-31T12:00:00.000Z' },
  ]);
  t.equal(
    (await halo('gateway')).out,
    [
      'ID       NAME  CREATED (UTC)     STREAMS  VERSION  STATE',
      'gw_east  east  2026-01-31 12:00  1        8        current',
      'gw_west  west  2026-01-31 12:00  1        5        behind (newest: 8)',
      'gw_idle  idle  2026-01-31 12:00  0        -        not connected',
      '',
    ].join('\n'),
  );
  t.equal((await halo('gateway', 'list', '--behind')).out, 'No gateway is behind version 8.\n');
  t.equal((await halo('gateway', 'create', 'edge')).out, 'id     gw_1\ntoken  halo_gateway_x\n');
  t.equal((await halo('gateway', 'rotate', 'gw_1', '--overlap', '0s')).out, 'halo_gateway_y\n');
  matches(t, await halo('gateway', 'remove', 'gw_1'), { exitCode: 0, out: /^id {7}gw_1\nremoved/ });
  t.strictSame(asked, [
    'GET /api/v1/gateways?limit=500',
    'GET /api/v1/gateways?limit=500&behind=true',
    'POST /api/v1/gateways?attempt=1',
    'GET /api/v1/versions?object=gateway%2Fgw_1',
    'POST /api/v1/gateways/gw_1/rotate?seen=v1&attempt=1',
    'DELETE /api/v1/gateways/gw_1',
  ]);
  t.strictSame(bodies.slice(2), ['{"name":"edge"}', '', '{"overlapSeconds":0}', '']);
});

async function watched(t: Test): Promise<{
  server: ScriptedServer;
  halo: ReturnType<typeof haloAt>;
}> {
  const server = await startScripted();
  t.teardown(() => server.close());
  return { server, halo: haloAt(t, server.url) };
}

t.test('watch prints updates and reconnects after a lost connection', async (t) => {
  const { server, halo } = await watched(t);
  const watching = halo('gateway', 'watch', '--for', '4s');
  const first = await server.connection(0);
  t.equal(first.request.headers.authorization, `Bearer ${TOKEN}`);
  first.send(snapshot(7, ['a\u001b[31m']));
  first.send(delta(7, 8, ['b'], ['a\u001b[31m']));
  await until(() => first.acked.includes(8));
  first.socket.terminate();
  const second = await server.connection(1);
  t.equal(second.since, `${EPOCH}.8`);
  second.send(heartbeat(8, '2026-01-31T12:00:00.000Z'));
  const { exitCode, out, err } = await watching;
  t.equal(exitCode, 0);
  t.equal(
    out,
    [
      '     7  full list: 1 killed',
      '     7  kill agent a\uFFFD[31m: r (root)',
      '     8  kill agent b: r (root)',
      '     8  lift agent a\uFFFD[31m',
      '     8  current as of 2026-01-31T12:00:00.000Z',
      '',
    ].join('\n'),
  );
  t.match(err, /^connected to .*\ndisconnected \(1006\); retrying in \d+ ms\nconnected to /);
});

t.test('watch exits with code 1 on a version gap or an invalid token', async (t) => {
  const { server, halo } = await watched(t);
  const watching = halo('gateway', 'watch', '--json');
  const first = await server.connection(0);
  first.send(snapshot(7, []));
  first.send(delta(8, 9, ['b']));
  const gap = await watching;
  matches(t, gap, { exitCode: 1, err: /version gap: received 9 after 7\n/ });
  t.strictSame(
    gap.out
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line).type),
    ['list', 'gap'],
  );
  server.upgradeError = { status: 401 };
  matches(t, await halo('gateway', 'watch'), {
    exitCode: 1,
    err: /\/token is not a gateway token.*`halo gateway create`/,
  });
});

t.test('watch exits with code 1 if nothing arrives in time', async (t) => {
  const halo = haloAt(t, 'http://127.0.0.1:1');
  // Long enough for the first connection error to arrive, even after a stall.
  const { exitCode, err } = await halo('gateway', 'watch', '--for', '2s');
  t.equal(exitCode, 1);
  t.match(err, /^disconnected \(connect ECONNREFUSED .*\); retrying in \d+ ms\n/);
  t.match(err, /halo: no kill list was received from http:\/\/127\.0\.0\.1:1\n$/);
});

t.test('an invalid command line exits with code 2 before any request', async (t) => {
  const { asked, halo } = await mockServer(t, [{}]);
  for (const args of [
    ['kill', 'agent', 'a'],
    ['kill', 'agent', '--reason', 'r'],
    [
      'kill',
      'agent',
      'a',
      '--reason',
      'r',
      '--expires-in',
      '1h',
      '--expires-at',
      '2099-01-31T12:00:00Z',
    ],
    ['kill', 'agent', 'a', '--reason', 'r', '--expires-in', 'soon'],
    ['kill', 'agent', 'a', '--reason', 'r', '--expires-at', '2099-01-31T12:00:00'],
    ['kill', 'agent', 'a', '--reason', 'r', '--timeout', '5s'],
    ['kill', 'agent', 'a', '--reason', 'r', '--connected-only'],
    ['kill', 'agent', ' ', '--reason', 'r'],
    ['lift', 'agent'],
    ['gateway', 'create'],
    ['gateway', 'rotate', 'gw_1', '--overlap', '2h'],
    ['gateway', 'watch', '--for', '0s'],
  ]) {
    matches(t, await halo(...args), { exitCode: 2, out: '' }, args.join(' '));
  }
  t.strictSame(asked, []);
});
