/** The routes that list, get, revoke and rotate devices: their actor calls and responses. */
import t from 'tap';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { call } from '../../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  DEVICE_ID,
  DEVICE_VIEW,
  EPOCH,
  freshSecret,
  REVOKED_CREDENTIAL,
  ROOT,
  startFront,
} from '../../fixtures/http/http-front.js';
import { matches } from '../../fixtures/match.js';

const cursorOf = (inside: string): string => Buffer.from(inside, 'latin1').toString('base64url');

t.test('a page has devices in the API format, and a cursor with the epoch', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const page = await call(front.url, 'GET', '/api/v1/devices', { bearer: ADMIN_TOKEN });
  t.equal(page.status, 200);
  t.strictSame(page.json, {
    items: [
      {
        id: DEVICE_ID,
        user: 'ann',
        name: 'laptop',
        platform: 'linux',
        enrolledAt: '2026-01-31T12:00:00.000Z',
      },
    ],
    next: cursorOf(`${EPOCH}.7`),
  });
  t.strictSame(front.actor.last('list')?.payload, { limit: 100, after: 0 });
});

t.test('the last page has no cursor, and every time is in UTC with milliseconds', async (t) => {
  const info = {
    ...DEVICE_VIEW,
    revokedAtMs: 1_700_000_000_123,
    revokedReason: 'lost',
    lastSeenAtMs: 1_700_000_000_000,
  };
  const front = await startFront({
    respond: () => ({ answer: { items: [info], epoch: EPOCH } }),
  });
  t.teardown(() => front.close());
  const page = await call(front.url, 'GET', '/api/v1/devices', { bearer: ADMIN_TOKEN });
  t.notOk('next' in page.json);
  matches(t, page.json.items[0], {
    revokedAt: '2023-11-14T22:13:20.123Z',
    revokedReason: 'lost',
    lastSeenAt: '2023-11-14T22:13:20.000Z',
  });
});

t.test('limit, cursor and the canonical user name reach the actor', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const query = `limit=500&cursor=${cursorOf(`${EPOCH}.42`)}&user=%20A%CC%8AKE+B%20`;
  const page = await call(front.url, 'GET', `/api/v1/devices?${query}`, { bearer: ADMIN_TOKEN });
  t.equal(page.status, 200);
  t.strictSame(front.actor.last('list')?.payload, { limit: 500, after: 42, user: 'åke b' });
});

t.test('a malformed cursor or one from another epoch is rejected', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const wrong = [
    'x',
    '%20',
    cursorOf(EPOCH),
    cursorOf(`${EPOCH}.`),
    cursorOf(`${EPOCH}.0`),
    cursorOf(`${EPOCH}.01`),
    cursorOf(`${EPOCH}.-1`),
    cursorOf(`${EPOCH}.1e3`),
    cursorOf(`${EPOCH}.9999999999999999`),
    cursorOf(`${EPOCH.toUpperCase()}.1`),
    `${cursorOf(`${EPOCH}.1`)}=`,
    cursorOf('fedcba9876543210.7'),
  ];
  for (const cursor of wrong) {
    const page = await call(front.url, 'GET', `/api/v1/devices?cursor=${cursor}`, {
      bearer: ADMIN_TOKEN,
    });
    matches(t, page, { status: 400, json: { code: 'cursor_invalid' } }, cursor);
  }
});

t.test('lists and devices have an ETag, and a matching request gets 304', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const path of ['/api/v1/devices', `/api/v1/devices/${DEVICE_ID}`, '/openapi.json']) {
    const first = await call(front.url, 'GET', path, { bearer: ADMIN_TOKEN });
    const etag = first.headers['etag'] ?? '';
    t.match(etag, /^"[0-9A-Za-z_-]{22}"$/);
    for (const condition of [etag, `W/${etag}`, `"other", ${etag}`, '*']) {
      const again = await call(front.url, 'GET', path, {
        bearer: ADMIN_TOKEN,
        headers: { 'if-none-match': condition },
      });
      matches(t, again, { status: 304, text: '', headers: { etag } }, condition);
    }
    const changed = await call(front.url, 'GET', path, {
      bearer: ADMIN_TOKEN,
      headers: { 'if-none-match': '"other"' },
    });
    matches(t, changed, { status: 200, text: first.text });
    const head = await call(front.url, 'HEAD', path, { bearer: ADMIN_TOKEN });
    matches(t, head, { status: 200, text: '', headers: { etag } });
    t.equal(Number(head.headers['content-length']), Buffer.byteLength(first.text));
  }
});

t.test('a long list arrives complete, even for a slow reader', async (t) => {
  const items = Array.from({ length: 500 }, (_, index) => ({
    ...DEVICE_VIEW,
    id: `dev_${index}`,
    name: 'ä'.repeat(256),
  }));
  const front = await startFront({ respond: () => ({ answer: { items, epoch: EPOCH } }) });
  t.teardown(() => front.close());
  for (let round = 0; round < 5; round += 1) {
    const page = await call(front.url, 'GET', '/api/v1/devices?limit=500', {
      bearer: ADMIN_TOKEN,
    });
    t.equal(page.json.items.length, 500);
    t.equal(page.json.items[499].id, 'dev_499');
  }
  t.equal(front.server.snapshot().inFlight, 0);
});

t.test('a device is found by its id, however the id is encoded in the path', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const encoded = DEVICE_ID.replace('_', '%5F').replace('d', '%64');
  for (const id of [DEVICE_ID, encoded, `%20${DEVICE_ID}%C2%A0`]) {
    const found = await call(front.url, 'GET', `/api/v1/devices/${id}`, { bearer: ADMIN_TOKEN });
    matches(t, found, { status: 200, json: { id: DEVICE_ID } });
  }
  const missing = await call(front.url, 'GET', '/api/v1/devices/dev_x', { bearer: ADMIN_TOKEN });
  matches(t, missing, { status: 404, json: { code: 'device_not_found' } });
  const odd = await call(front.url, 'GET', '/api/v1/devices/a%2Fb%25', { bearer: ADMIN_TOKEN });
  t.equal(odd.status, 404);
  t.strictSame(front.actor.last('get')?.payload, 'a/b%', 'decoded once and only once');
});

t.test('a revocation names its caller and may use the capacity for operators', async (t) => {
  const front = await startFront({
    options: {
      adminTokens: [
        { name: 'someone', digest: digestOf('another token of at least 32 characters') },
        { name: 'root', digest: digestOf(ADMIN_TOKEN) },
      ],
    },
  });
  t.teardown(() => front.close());
  const path = `/api/v1/devices/${DEVICE_ID}/revoke`;
  const revoked = await call(front.url, 'POST', path, {
    bearer: ADMIN_TOKEN,
    body: { reason: 'lost' },
  });
  matches(t, revoked, {
    status: 200,
    json: { id: DEVICE_ID, revokedAt: /Z$/, revokedReason: 'lost' },
  });
  t.strictSame(front.actor.last('revoke')?.payload, { id: DEVICE_ID, reason: 'lost', by: ROOT });
  matches(t, front.actor.last('revoke')?.options, { operator: true });
});

t.test('a device rotates with its credential, an administrator with a token', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const path = `/api/v1/devices/${DEVICE_ID}/rotate`;
  const own = await call(front.url, 'POST', path, { bearer: CREDENTIAL });
  matches(t, own, { status: 200, json: { credential: CREDENTIAL } });
  t.equal(own.headers['cache-control'], 'no-store');
  t.strictSame(front.actor.last('rotate')?.payload, {
    version: { object: `device/${DEVICE_ID}`, fencing: 'grant' },
    id: DEVICE_ID,
    overlapSeconds: 300,
    caller: { kind: 'device', credentialDigest: digestOf(CREDENTIAL) },
  });
  await call(front.url, 'POST', path, { bearer: ADMIN_TOKEN, body: { overlapSeconds: 0 } });
  t.strictSame(front.actor.last('rotate')?.payload, {
    version: { object: `device/${DEVICE_ID}`, fencing: 'grant' },
    id: DEVICE_ID,
    overlapSeconds: 0,
    caller: { kind: 'admin', by: ROOT },
  });
  for (const [token, status] of [
    [freshSecret('enroll'), 401],
    [freshSecret('gateway'), 401],
    [freshSecret('admin'), 401],
  ] as const) {
    const rejected = await call(front.url, 'POST', path, { bearer: token });
    matches(t, rejected, { status, json: { code: 'token_unknown' } });
  }
});

t.test('a rotation error from the actor keeps its message', async (t) => {
  let code = '';
  const front = await startFront({
    respond: () => ({ answer: failure(code, 'In words.') }),
  });
  t.teardown(() => front.close());
  const statuses = {
    device_unknown: 401,
    device_revoked: 403,
    not_own_device: 403,
    device_not_found: 404,
    rotation_refused: 409,
    replay_superseded: 409,
    idempotency_in_progress: 409,
    idempotency_mismatch: 422,
    outcome_unknown: 503,
  };
  for (const [name, status] of Object.entries(statuses)) {
    code = name;
    const path = `/api/v1/devices/${DEVICE_ID}/rotate`;
    const rejected = await call(front.url, 'POST', path, { bearer: CREDENTIAL });
    matches(t, rejected, { status, json: { code: name, status } });
    const isDeviceCode = name !== 'outcome_unknown';
    t.equal(rejected.json.detail, isDeviceCode ? 'In words.' : undefined);
  }
});

t.test('replaced admin tokens apply from the next request', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const next = freshSecret('admin');
  t.equal((await call(front.url, 'GET', '/v1/status', { bearer: next })).status, 401);
  const adminTokens = [{ name: 'next', digest: digestOf(next) }];
  front.server.setTokens({ adminTokens, directoryTokens: [] });
  t.equal((await call(front.url, 'GET', '/v1/status', { bearer: next })).status, 200);
  t.equal((await call(front.url, 'GET', '/v1/status', { bearer: ADMIN_TOKEN })).status, 401);
});

t.test('a rotation with an invalid credential causes no write', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const path = `/api/v1/devices/${DEVICE_ID}/rotate`;
  const code = async (bearer: string, at = path): Promise<string> =>
    (await call(front.url, 'POST', at, { bearer })).json.code;
  for (const bearer of ['halo_device_x', `${CREDENTIAL.slice(0, -1)}!`]) {
    t.equal(await code(bearer), 'device_unknown');
    matches(t, front.limiter.last('failed')?.payload, { class: 'device' });
  }
  t.equal(front.actor.calls.length, 0, 'a bad checksum needs no actor call');
  t.equal(await code(freshSecret('device')), 'device_unknown');
  t.equal(front.limiter.calls.length, 3, 'each is a failed attempt');
  t.equal(await code(REVOKED_CREDENTIAL), 'device_revoked');
  t.equal(await code(CREDENTIAL, path.replace(DEVICE_ID, 'dev_x')), 'not_own_device');
  t.strictSame([...new Set(front.actor.calls.map(({ kind }) => kind))], ['mayRotate']);
});
