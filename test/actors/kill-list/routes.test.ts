/** The kill list and gateway routes: their actor calls and responses. */
import t from 'tap';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { systemClock } from '#runtime/time/clock.js';
import { call, type Sent } from '../../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  EPOCH,
  freshSecret,
  GATEWAY_ID,
  GATEWAY_TOKEN,
  ROOT,
  respondAsGateways,
  startFront,
} from '../../fixtures/http/http-front.js';
import { GATEWAY_TOKEN as PUSH_TOKEN, PushFront } from '../../fixtures/http/push-front.js';
import { matches } from '../../fixtures/match.js';

const LIST = '/api/v1/kill-list';
const TAG = `"${EPOCH}.7"`;
const admin = { bearer: ADMIN_TOKEN };
const gateway = { bearer: GATEWAY_TOKEN };

t.test('a gateway and a viewer get the list under its version as the entity tag', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const sent of [admin, gateway]) {
    const list = await call(front.url, 'GET', LIST, sent);
    matches(t, list, { status: 200, headers: { etag: TAG, 'cache-control': 'private, no-cache' } });
    t.strictSame(list.json, {
      epoch: EPOCH,
      version: 7,
      asOf: '2026-01-31T12:00:00.000Z',
      entries: [
        { kind: 'agent', id: 'a', reason: 'r', by: 'root', at: '2026-01-31T12:00:00.000Z' },
      ],
    });
  }
  t.equal(front.gateways.last('authenticate')?.payload, digestOf(GATEWAY_TOKEN));
});

t.test('a gateway does not learn the causes of a kill', async (t) => {
  const position = { epoch: EPOCH, version: 7, asOfMs: 1 };
  const cause = { reason: 'r', by: 'okta', atMs: 1 };
  const entry = { kind: 'user', id: 'ann', ...cause, causes: [{ type: 'deactivation', ...cause }] };
  const front = await startFront({ kills: () => ({ answer: { ...position, entries: [entry] } }) });
  t.teardown(() => front.close());
  const causesFor = async (sent: Sent) =>
    (await call(front.url, 'GET', LIST, sent)).json.entries[0].causes;
  matches(t, await causesFor(admin), [{ type: 'deactivation' }]);
  t.equal(await causesFor(gateway), undefined);
});

t.test('a poll with the current ETag gets 304 without reading the list', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const lists = () => front.kills.calls.filter(({ kind }) => kind === 'list').length;
  await call(front.url, 'GET', LIST, gateway);
  const before = lists();
  for (const tag of [TAG, `W/${TAG}`, `"x", ${TAG}`, '*']) {
    const poll = await call(front.url, 'GET', LIST, {
      ...gateway,
      headers: { 'if-none-match': tag },
    });
    matches(t, poll, { status: 304, text: '', headers: { etag: TAG } }, tag);
  }
  t.equal(lists(), before, 'the list was not read');
  for (const tag of [`"${EPOCH}.6"`, '"ffffffffffffffff.7"', EPOCH]) {
    const poll = await call(front.url, 'GET', LIST, {
      ...gateway,
      headers: { 'if-none-match': tag },
    });
    matches(t, poll, { status: 200, json: { version: 7 }, headers: { etag: TAG } }, tag);
  }
});

t.test('a gateway token grants access to the list only', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const rejected: readonly (readonly [string, string])[] = [
    ['GET', '/api/v1/devices'],
    ['GET', '/api/v1/gateways'],
    ['POST', '/api/v1/gateways'],
    ['PUT', `${LIST}/agent/a`],
    ['DELETE', `${LIST}/agent/a`],
  ];
  for (const [method, path] of rejected) {
    matches(
      t,
      await call(front.url, method, path, gateway),
      { json: { code: 'token_unknown' } },
      path,
    );
  }
  t.equal(front.gateways.calls.length, 0);
  matches(t, await call(front.url, 'GET', LIST, { bearer: CREDENTIAL }), {
    status: 401,
    json: { code: 'token_unknown' },
  });
});

t.test('an unknown gateway token counts as a gateway failure and reads no list', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  await call(front.url, 'GET', '/healthz');
  const before = front.kills.calls.length;
  const wrong = [freshSecret('gateway'), `${GATEWAY_TOKEN.slice(0, -1)}?`, 'halo_gateway_x'];
  for (const bearer of wrong) {
    const response = await call(front.url, 'GET', LIST, { bearer });
    matches(t, response, { status: 401, json: { code: 'token_unknown' } });
  }
  t.strictSame(
    front.limiter.calls.map(({ payload }) => (payload as { class: string }).class),
    ['gateway', 'gateway', 'gateway'],
  );
  t.equal(front.gateways.calls.length, 1, 'a token with a wrong checksum is not looked up');
  t.equal(front.kills.calls.length, before);
  await call(front.url, 'GET', LIST, { bearer: freshSecret('admin') });
  matches(t, front.limiter.last('failed')?.payload, { class: 'admin' });
});

t.test('a gateway gets 503 and Retry-After while its token cannot be checked', async (t) => {
  let fault = 'store_unavailable';
  const front = await startFront({
    gateways: (call) =>
      fault === 'stale'
        ? { answer: GATEWAY_ID, freshSinceMs: systemClock.monotonicMs() - 1_500 }
        : call.kind === 'authenticate'
          ? { answer: failure(fault, undefined, 3) }
          : respondAsGateways(call),
  });
  t.teardown(() => front.close());
  for (fault of ['store_unavailable', 'overloaded', 'deadline_exceeded', 'stale']) {
    const response = await call(front.url, 'GET', LIST, gateway);
    const headers = { 'retry-after': fault === 'stale' ? '1' : '3' };
    matches(t, response, { status: 503, json: { code: fault }, headers });
  }
  t.equal(front.limiter.calls.length, 0, 'not a failed attempt');
});

t.test('a kill carries its caller and accepts an expiry in any UTC offset', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const kill = (path: string, body: object) =>
    call(front.url, 'PUT', LIST + path, { ...admin, body });
  const answer = await kill('/agent/a%2Fb%20c', { reason: 'leaked' });
  matches(t, answer, { status: 200, json: { epoch: EPOCH, version: 7, entry: { id: 'a/b c' } } });
  matches(t, front.kills.last('kill'), {
    payload: { kind: 'agent', id: 'a/b c', reason: 'leaked', by: ROOT },
    options: { operator: true },
  });
  for (const expiresAt of [
    '2099-01-31T12:00:00Z',
    '2099-01-31T12:00:00.000z',
    '2099-01-31t13:30:00+01:30',
    '2099-01-30T23:00:00.0000-13:00',
  ]) {
    const ending = await kill('/agent/a', { reason: 'r', expiresAt });
    t.equal(ending.json.entry.expiresAt, '2099-01-31T12:00:00.000Z', expiresAt);
  }
  for (const expiresAt of [
    '2099-02-30T12:00:00Z',
    '2099-02-29T12:00:00Z',
    '2099-13-01T12:00:00Z',
    '2099-01-31T24:00:00Z',
    '2099-01-31T12:00:00',
    '2099-01-31 12:00:00Z',
    '2099-01-31',
    '2099-01-31T12:00:00+1:00',
    '2099-01-31T12:00:00+24:00',
    'tomorrow',
    4_073_544_000_000,
  ]) {
    const rejected = await kill('/agent/a', { reason: 'r', expiresAt });
    matches(
      t,
      rejected,
      { status: 422, json: { errors: [{ pointer: '/expiresAt' }] } },
      `${expiresAt}`,
    );
  }
});

t.test('killing a user in any spelling kills the user', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const id of ['Alice', '%20ALICE', 'alice']) {
    await call(front.url, 'PUT', `${LIST}/user/${id}`, { ...admin, body: { reason: 'r' } });
    matches(t, front.kills.last('kill')?.payload, { kind: 'user', id: 'alice' });
    await call(front.url, 'DELETE', `${LIST}/user/${id}`, admin);
    matches(t, front.kills.last('lift')?.payload, { kind: 'user', id: 'alice', by: ROOT });
  }
  await call(front.url, 'PUT', `${LIST}/agent/Alice`, { ...admin, body: { reason: 'r' } });
  matches(t, front.kills.last('kill')?.payload, { id: 'Alice' }, 'other IDs are not normalized');
  const blank = await call(front.url, 'PUT', `${LIST}/user/%20`, {
    ...admin,
    body: { reason: 'r' },
  });
  matches(t, blank, { status: 422, json: { errors: [{ in: 'path', pointer: '/id' }] } });
});

t.test('a kind is a lower-case word', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const kill = (kind: string) =>
    call(front.url, 'PUT', `${LIST}/${kind}/a`, { ...admin, body: { reason: 'r' } });
  for (const kind of ['a', 'x-1', 'mandate', `a${'b'.repeat(63)}`]) {
    t.equal((await kill(kind)).status, 200, kind);
  }
  for (const kind of ['Agent', '1a', '-a', 'a_b', 'a%2Fb', 'a%0A', `a${'b'.repeat(64)}`]) {
    const rejected = await kill(kind);
    matches(
      t,
      rejected,
      { status: 422, json: { errors: [{ in: 'path', pointer: '/kind' }] } },
      kind,
    );
  }
});

t.test('kill list errors include their reason', async (t) => {
  let rejection = failure('kill_list_full', 'The kill list is at its limit of 3. Lift some kills.');
  const front = await startFront({ kills: () => ({ answer: rejection }) });
  t.teardown(() => front.close());
  const kill = () => call(front.url, 'PUT', `${LIST}/agent/a`, { ...admin, body: { reason: 'r' } });
  matches(t, await kill(), { status: 409, json: { code: 'kill_list_full', detail: /limit of 3/ } });
  rejection = failure('kill_already_expired', 'expiresAt must be in the future.');
  matches(t, await kill(), { status: 422, json: { code: 'kill_already_expired' } });
});

t.test('a retried mutation carries its key to the actor', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const keyed = (body?: object): Sent => ({
    ...admin,
    headers: { 'idempotency-key': 'k1' },
    ...(body ? { body } : {}),
  });
  await call(front.url, 'PUT', `${LIST}/agent/a%62`, keyed({ reason: 'r' }));
  await call(front.url, 'DELETE', `${LIST}/agent/ab`, keyed());
  await call(front.url, 'POST', '/api/v1/gateways', keyed({ name: 'edge' }));
  await call(front.url, 'POST', `/api/v1/gateways/${GATEWAY_ID}/rotate`, keyed());
  await call(front.url, 'DELETE', `/api/v1/gateways/${GATEWAY_ID}`, keyed());
  const calls = [...front.kills.calls, ...front.gateways.calls].flatMap(({ payload }) => {
    const { idempotency } = (payload ?? {}) as {
      idempotency?: { principal: string; call: string };
    };
    return idempotency ? [`${idempotency.principal} ${idempotency.call}`] : [];
  });
  t.strictSame(calls, [
    `admin:root PUT ${LIST}/agent/ab k1`,
    `admin:root DELETE ${LIST}/agent/ab k1`,
    'admin:root POST /api/v1/gateways k1',
    `admin:root POST /api/v1/gateways/${GATEWAY_ID}/rotate k1`,
    `admin:root DELETE /api/v1/gateways/${GATEWAY_ID} k1`,
  ]);
});

t.test('gateways are created, listed, rotated and removed', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const path = '/api/v1/gateways';
  matches(t, await call(front.url, 'POST', path, { ...admin, body: { name: 'edge' } }), {
    status: 201,
    json: { id: GATEWAY_ID, name: 'edge', token: GATEWAY_TOKEN },
  });
  const list = await call(front.url, 'GET', path, admin);
  matches(t, list.json, {
    items: [{ id: GATEWAY_ID, connections: 2, ackVersion: 6, ackAt: '2026-01-31T12:00:00.000Z' }],
    epoch: EPOCH,
    version: 7,
  });
  t.strictSame(front.gateways.last('list')?.payload, {
    behind: false,
    limit: 100,
    takesRollCall: true,
  });
  await call(front.url, 'GET', `${path}?behind=true`, admin);
  t.strictSame(front.gateways.last('list')?.payload, {
    behind: true,
    limit: 100,
    takesRollCall: true,
  });
  matches(t, await call(front.url, 'GET', `${path}?behind=yes`, admin), {
    status: 422,
    json: { errors: [{ in: 'query', pointer: '/behind', detail: 'must be `true` or `false`' }] },
  });
  const rotate = await call(front.url, 'POST', `${path}/${GATEWAY_ID}/rotate`, admin);
  t.strictSame(rotate.json, { token: GATEWAY_TOKEN });
  matches(t, front.gateways.last('rotate')?.payload, { id: GATEWAY_ID, overlapSeconds: 300 });
  const removed = await call(front.url, 'DELETE', `${path}/${GATEWAY_ID}`, admin);
  matches(t, removed, {
    status: 200,
    json: { id: GATEWAY_ID, removedAt: '2026-01-31T12:00:00.000Z' },
  });
  matches(t, front.gateways.last('remove')?.options, { operator: true });
});

t.test('a gateway page has a cursor that is valid within one epoch', async (t) => {
  const place = { createdAtMs: Date.UTC(2026, 0, 31, 12), id: GATEWAY_ID };
  let epoch = EPOCH;
  const front = await startFront({
    gateways: () => ({ answer: { items: [], next: place, epoch, version: 7 } }),
  });
  t.teardown(() => front.close());
  const get = (query: string) => call(front.url, 'GET', `/api/v1/gateways?${query}`, admin);
  const { next } = (await get('limit=500')).json;
  t.match(next, /^[\w-]+$/);
  t.strictSame(front.gateways.last('list')?.payload, {
    behind: false,
    limit: 500,
    takesRollCall: true,
  });
  t.equal((await get(`behind=true&cursor=${next}`)).status, 200);
  const input = { behind: true, limit: 100, after: place };
  t.strictSame(front.gateways.last('list')?.payload, input);
  const ofDevices = Buffer.from(`${EPOCH}.7`, 'latin1').toString('base64url');
  for (const cursor of [ofDevices, `${next}x`, next.slice(0, 40)]) {
    matches(t, await get(`cursor=${cursor}`), { status: 400, json: { code: 'cursor_invalid' } });
  }
  matches(t, await get('limit=501'), { status: 422 });
  matches(t, await call(front.url, 'GET', `/api/v1/devices?cursor=${next}`, admin), {
    status: 400,
  });
  epoch = 'fedcba9876543210';
  matches(t, await get(`cursor=${next}`), { status: 400, json: { code: 'cursor_invalid' } });
});

t.test('polls are served from the mirror, each after its own catch-up read', async (t) => {
  const push = await PushFront.start();
  t.teardown(() => push.close());
  push.kill(...Array.from({ length: 9_000 }, (_, id) => `a${id}`));
  // On a slow machine, sending twenty such lists can cause a `stale` error, so retry.
  const poll = async (): ReturnType<typeof call> => {
    const response = await call(push.front.url, 'GET', LIST, { bearer: PUSH_TOKEN });
    return response.json.code === 'stale' ? poll() : response;
  };
  const first = await poll();
  t.equal(first.json.entries.length, 9_000);
  const startedMs = Date.now();
  push.calls.length = 0;
  const polls = await Promise.all(Array.from({ length: 20 }, poll));
  for (const { json, headers } of polls) {
    t.strictSame([json.version, json.entries.length], [9_000, 9_000]);
    t.ok(Date.parse(json.asOf) >= startedMs, 'current as of the request');
    t.equal(headers['etag'], first.headers['etag']);
  }
  t.strictSame([...new Set(push.calls)], ['version'], 'only the version is requested');
  push.isBroadcasting = false;
  push.lift('a0');
  push.kill('new');
  const { json } = await poll();
  t.strictSame([json.version, json.entries.length], [9_002, 9_000], 'a stale mirror is reloaded');
  t.ok(json.entries.some(({ id }: { id: string }) => id === 'new'));
  t.equal(push.calls.filter((kind) => kind === 'list').length, 1);
  push.isBroadcasting = true;
  push.kill('newer');
  const { json: newer, headers } = await poll();
  t.equal(newer.entries.at(-1).id, 'newer', 'no stale response is cached');
  t.equal(headers['etag'], `"${EPOCH}.9003"`);
  push.failing = failure('store_unavailable');
  matches(t, await poll(), { status: 503, json: { code: 'store_unavailable' } });
});
