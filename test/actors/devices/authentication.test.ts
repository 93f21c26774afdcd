/** Forward authentication of devices: accepted credentials, error responses and edge cases. */
import { connect } from 'node:net';
import t from 'tap';
import { packAllowed } from '#actors/devices/contract.js';
import { digestOf } from '#identity/secrets.js';
import { failure } from '#runtime/failure.js';
import { FRESHNESS_MAX_MS } from '#runtime/streams/freshness.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { call, rawRequest } from '../../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  DEVICE_ID,
  freshSecret,
  REVOKED_CREDENTIAL,
  startFront,
  until,
} from '../../fixtures/http/http-front.js';
import { containing, matches } from '../../fixtures/match.js';

const PATH = '/api/v1/auth/device';
const METHODS = ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS', 'TRACE', 'PROPFIND'];

t.test('a known device authenticates with any method and subpath', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const method of METHODS) {
    for (const path of [PATH, `${PATH}/`, `${PATH}/some/page?x=%zz`, `${PATH}//a%2Fb`]) {
      const response = await call(front.url, method, path, { bearer: CREDENTIAL });
      t.equal(response.status, 200, `${method} ${path}`);
      t.strictSame(response.json, { device: { id: DEVICE_ID, user: 'ann' } });
      matches(t, response.headers, {
        'x-halo-device': DEVICE_ID,
        'x-halo-user': 'ann',
        'content-type': 'application/json',
        'cache-control': 'no-store',
        'x-request-id': /^[0-9a-f]{12}-[0-9a-z]+$/,
      });
    }
  }
  t.equal(front.actor.last('authenticate')?.payload, digestOf(CREDENTIAL), 'only a digest is sent');
  t.equal(front.log.lines.length, 0, 'an allowed authentication is not logged');
});

t.test('repeated HEAD requests on one connection get headers and no body', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const one = `HEAD ${PATH} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${CREDENTIAL}\r\n\r\n`;
  const socket = connect(front.port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  let text = '';
  socket.on('data', (chunk) => {
    text += chunk.toString('latin1');
  });
  for (const count of [1, 2, 3]) {
    socket.write(one);
    await until(() => text.split('\r\n\r\n').length === count + 1);
  }
  t.equal(text.match(/^HTTP\/1\.1 200 OK/gm)?.length, 3);
  t.equal(text.match(/^content-length: 73/gm)?.length, 3, 'the length that GET would send');
  t.notMatch(text, '{', 'no body');
  const rejected = await call(front.url, 'HEAD', PATH);
  t.equal(rejected.status, 401);
  t.equal(rejected.text, '');
});

t.test('the scheme may be written in any case and be followed by several spaces', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const scheme of ['bearer ', 'BEARER ', 'BeArEr    ']) {
    const headers = { authorization: scheme + CREDENTIAL };
    t.equal((await call(front.url, 'GET', PATH, { headers })).status, 200, scheme);
  }
});

t.test('missing and wrong credentials have different errors', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const headers of [{}, { authorization: '' }, { authorization: 'Bearer' }]) {
    const response = await call(front.url, 'GET', PATH, { headers });
    t.equal(response.status, 401);
    t.equal(response.json.code, 'credential_missing');
    t.equal(response.headers['www-authenticate'], 'Bearer');
    t.equal(response.headers['content-type'], 'application/problem+json');
  }
  t.equal(front.actor.calls.length, 0, 'no actor call');
});

t.test('other schemes, other secret kinds and truncated credentials are unknown', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const wrong = [
    `Basic ${Buffer.from('ann:secret').toString('base64')}`,
    `Token ${CREDENTIAL}`,
    CREDENTIAL,
    `Bearer ${CREDENTIAL} ${CREDENTIAL}`,
    `Bearer ${ADMIN_TOKEN}`,
    `Bearer ${freshSecret('enroll')}`,
    `Bearer ${freshSecret('gateway')}`,
    `Bearer ${freshSecret('device')}`,
    `Bearer ${CREDENTIAL.slice(0, -1)}`,
    `Bearer ${CREDENTIAL.slice(1)}`,
    `Bearer ${CREDENTIAL}x`,
    `Bearer ${CREDENTIAL.toUpperCase()}`,
    'Bearer halo_device_',
    `Bearer halo_device_${'é'.repeat(48)}x`,
    `Bearer ${'x'.repeat(3000)}`,
  ];
  for (const authorization of wrong) {
    const response = await call(front.url, 'GET', PATH, {
      headers: { authorization: Buffer.from(authorization, 'utf8').toString('latin1') },
    });
    t.equal(response.status, 401, authorization.slice(0, 12));
    t.equal(response.json.code, 'device_unknown');
    t.notOk(response.text.includes(authorization.slice(7)), 'the value is not echoed');
  }
  t.equal(front.actor.calls.length, 2, 'only a valid length is looked up');
});

t.test('only a credential with a bad checksum is reported as mistyped', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const middle = CREDENTIAL[30] === 'x' ? 'y' : 'x';
  const mistyped = CREDENTIAL.slice(0, 30) + middle + CREDENTIAL.slice(31);
  const response = await call(front.url, 'GET', PATH, { bearer: mistyped });
  matches(t, response.json, { code: 'device_unknown', detail: /checksum/ });
  const guessed = await call(front.url, 'GET', PATH, { bearer: freshSecret('device') });
  t.equal(guessed.json.detail, undefined);
});

t.test('a second Authorization header is rejected, whichever one is valid', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const good = `Bearer ${CREDENTIAL}`;
  for (const [first, second] of [
    [good, 'Bearer x'],
    ['Bearer x', good],
    [good, good],
  ]) {
    const response = await rawRequest(
      front.port,
      `GET ${PATH} HTTP/1.1\r\nHost: a\r\nAuthorization: ${first}\r\n` +
        `authorization: ${second}\r\n\r\n`,
    );
    // Not 400: nginx turns any auth_request status except 2xx, 401 and 403 into a 500.
    t.match(response.text, /^HTTP\/1\.1 401 /);
    matches(t, response.text, containing('"credential_missing"'));
    matches(t, response.text, containing('must appear exactly once'));
  }
  t.equal(front.actor.calls.length, 0);
  t.equal(front.limiter.calls.length, 0, 'not a failed attempt');
});

t.test('a revoked device gets 403 without a challenge', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const response = await call(front.url, 'GET', PATH, { bearer: REVOKED_CREDENTIAL });
  t.equal(response.status, 403);
  t.equal(response.json.code, 'device_revoked');
  t.equal(response.headers['www-authenticate'], undefined);
});

t.test('an actor failure returns 503 with Retry-After, or 500', async (t) => {
  let answer: unknown;
  const front = await startFront({ respond: () => ({ answer }) });
  t.teardown(() => front.close());
  for (const code of [
    'store_unavailable',
    'overloaded',
    'deadline_exceeded',
    'actor_restarted',
    'outcome_unknown',
    'history_changed',
    'incompatible',
  ]) {
    answer = failure(code, 'connect ECONNREFUSED 10.1.2.3:5432', 3);
    const got = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
    t.equal(got.status, 503, code);
    t.equal(got.headers['retry-after'], '3');
    t.equal(got.json.retryable, true);
    t.notMatch(got.text, '10.1.2.3', 'no storage details leak');
  }
  for (const broken of [failure('internal_error'), failure('no_such_code'), undefined, null, 7]) {
    answer = broken;
    const got = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
    t.equal(got.status, 500);
    t.equal(got.json.code, 'internal_error');
  }
});

t.test('a device that requests a decision also gets Retry-After', async (t) => {
  const respond = () => ({ answer: failure('overloaded', 'Too many requests are pending.', 3) });
  const front = await startFront({ respond });
  t.teardown(() => front.close());
  const got = await call(front.url, 'GET', '/api/v1/decisions/ev_1', { bearer: CREDENTIAL });
  matches(t, got, { status: 503, json: { code: 'overloaded' }, headers: { 'retry-after': '3' } });
});

t.test('an allow based on a view older than a second returns 503 stale', async (t) => {
  let nowMs = 50_000;
  const clock: Clock = { ...systemClock, monotonicMs: () => nowMs };
  let freshSinceMs = 0;
  const front = await startFront({
    clock,
    respond: () => ({ answer: packAllowed(DEVICE_ID, 'ann'), freshSinceMs }),
  });
  t.teardown(() => front.close());
  const statusAt = async (ageMs: number): Promise<number> => {
    nowMs += 10_000;
    freshSinceMs = nowMs - ageMs;
    return (await call(front.url, 'GET', PATH, { bearer: CREDENTIAL })).status;
  };
  t.equal(await statusAt(0), 200);
  t.equal(await statusAt(FRESHNESS_MAX_MS), 200);
  t.equal(await statusAt(FRESHNESS_MAX_MS + 1), 503);
  nowMs += 10_000;
  freshSinceMs = nowMs - 60_000;
  const stale = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
  matches(t, stale.json, { code: 'stale', retryable: true });
  t.equal(stale.headers['x-halo-user'], undefined);
});

t.test('the owner of a rejected credential is logged but not returned', async (t) => {
  const about = `${DEVICE_ID} of ann`;
  const codeOf = (kind: string): string =>
    kind === 'authenticate' ? 'device_revoked' : 'enrollment_token_invalid';
  const front = await startFront({
    respond: ({ kind }) => ({ answer: { ...failure(codeOf(kind)), about } }),
  });
  t.teardown(() => front.close());
  const rejected = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
  t.equal(rejected.status, 403);
  t.notMatch(rejected.text, ' of ann');
  matches(t, front.log.lines, [{ code: 'device_revoked', about }]);
  const token = { token: freshSecret('enroll'), name: 'laptop', platform: 'linux' };
  t.notMatch((await call(front.url, 'POST', '/api/v1/enroll', { body: token })).text, ' of ann');
  matches(t, front.log.lines[1], { route: '/api/v1/enroll', about });
});

t.test('a user name is percent-encoded and cannot inject a header', async (t) => {
  const users = [
    'Jörg',
    'a b',
    '100%',
    'ann"\\',
    'x\r\nx-halo-user: root',
    '日本',
    '😀',
    'a,b;c=d',
  ];
  let user = '';
  const front = await startFront({
    respond: () => ({ answer: packAllowed(DEVICE_ID, user) }),
  });
  t.teardown(() => front.close());
  for (user of users) {
    const response = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
    t.strictSame(response.json, { device: { id: DEVICE_ID, user } });
    t.match(response.headers['x-halo-user'], /^[!-~]*$/);
    t.equal(decodeURIComponent(response.headers['x-halo-user'] ?? ''), user);
    const head = await call(front.url, 'HEAD', PATH, { bearer: CREDENTIAL });
    t.equal(Number(head.headers['content-length']), Buffer.byteLength(response.text));
  }
});

t.test('an ID that is invalid in a header closes the connection', async (t) => {
  const front = await startFront({
    respond: () => ({ answer: packAllowed('dev\r\nx-evil: 1'.padEnd(40, 'x'), 'ann') }),
  });
  t.teardown(() => front.close());
  await t.rejects(call(front.url, 'GET', PATH, { bearer: CREDENTIAL }), 'the connection ends');
  t.equal(front.server.snapshot().inFlight, 0);
  matches(t, front.log.lines, [{ level: 'error' }]);
  t.equal((await call(front.url, 'GET', '/healthz')).status, 200, 'the server is still up');
});

t.test('bodies are ignored, of any size, chunked or announced with Expect', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const headers = `Host: a\r\nAuthorization: Bearer ${CREDENTIAL}`;
  const requests = [
    `POST ${PATH} HTTP/1.1\r\n${headers}\r\nContent-Length: 300000\r\n\r\n${'x'.repeat(300_000)}`,
    `PUT ${PATH} HTTP/1.1\r\n${headers}\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n`,
    `GET ${PATH} HTTP/1.1\r\n${headers}\r\nContent-Length: 2\r\n\r\n{}`,
    `POST ${PATH} HTTP/1.1\r\n${headers}\r\nExpect: 100-continue\r\nContent-Length: 5\r\n\r\n`,
  ];
  for (const request of requests) {
    const response = await rawRequest(front.port, request);
    t.match(response.text, /^HTTP\/1\.1 200 OK/m);
    matches(t, response.text, containing(DEVICE_ID));
  }
});

t.test('the request id and the trace of the caller are kept and logged', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const traceId = '0af7651916cd43dd8448eb211c80319c';
  const headers = {
    'x-request-id': 'edge-17/a:b',
    traceparent: `00-${traceId}-b7ad6b7169203331-01`,
  };
  const allowed = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL, headers });
  t.equal(allowed.headers['x-request-id'], 'edge-17/a:b');
  const rejected = await call(front.url, 'GET', `${PATH}/a/b?secret=1`, {
    bearer: REVOKED_CREDENTIAL,
    headers,
  });
  t.equal(rejected.headers['x-request-id'], 'edge-17/a:b');
  t.equal(rejected.json.requestId, 'edge-17/a:b');
  matches(t, front.log.lines, [
    {
      level: 'info',
      message: 'Request completed.',
      route: `${PATH}/*`,
      method: 'GET',
      status: 403,
      code: 'device_revoked',
      requestId: 'edge-17/a:b',
      traceId,
      client: '127.0.0.1',
      durationMs: Number,
    },
  ]);
  t.notMatch(front.log.text(), 'secret', 'neither path nor query is logged');
  const oversized = await call(front.url, 'GET', PATH, {
    bearer: CREDENTIAL,
    headers: { 'x-request-id': 'x'.repeat(129) },
  });
  t.match(oversized.headers['x-request-id'], /^[0-9a-f]{12}-/);
});

t.test('an allowed device is logged at debug level only if enabled', async (t) => {
  const front = await startFront({ options: { logAllowed: true } });
  t.teardown(() => front.close());
  await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
  matches(t, front.log.lines, [{ level: 'debug', route: PATH, status: 200 }]);
});

t.test('a client that disconnects before the response affects no other', async (t) => {
  const front = await startFront({ respond: () => undefined });
  t.teardown(() => front.close());
  const socket = connect(front.port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.write(`GET ${PATH} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${CREDENTIAL}\r\n\r\n`);
  await until(() => front.actor.calls.length === 1);
  t.equal(front.server.snapshot().inFlight, 1);
  socket.destroy();
  await until(() => front.server.snapshot().inFlight === 0);
  front.actor.calls[0]?.sink.answered(packAllowed(DEVICE_ID, 'ann'), 0);
  front.actor.calls[0]?.sink.answered(failure('overloaded'), 0);
  matches(t, front.server.snapshot(), { aborted: 1, inFlight: 0 });
  front.actor.respond = () => ({ answer: packAllowed(DEVICE_ID, 'ann') });
  t.equal((await call(front.url, 'GET', PATH, { bearer: CREDENTIAL })).status, 200);
});

t.test('a synchronous actor response is handled like an asynchronous one', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  front.actor.ask = (_kind, _payload, sink) => sink.answered(failure('actor_restarted'), 0);
  const rejected = await call(front.url, 'GET', PATH, { bearer: CREDENTIAL });
  t.equal(rejected.json.code, 'actor_restarted');
  front.actor.ask = (_kind, _payload, sink) => sink.answered(packAllowed(DEVICE_ID, 'ann'), 0);
  t.equal((await call(front.url, 'GET', PATH, { bearer: CREDENTIAL })).status, 200);
  front.actor.ask = () => {
    throw new Error('a bug');
  };
  await t.rejects(call(front.url, 'GET', PATH, { bearer: CREDENTIAL }));
  t.equal(front.server.snapshot().inFlight, 0);
});
