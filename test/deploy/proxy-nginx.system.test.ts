/** The shipped configuration on a real nginx, in front of an application and a mock Halos. */
import { connect as connectHttp2 } from 'node:http2';
import t, { type Test } from 'tap';
import { call } from '../fixtures/http/http-client.js';
import {
  HOST,
  hasHeadersMore,
  hasNginx,
  type Nginx,
  type NginxOptions,
  shipped,
  startNginx,
  visit,
} from '../fixtures/http/nginx.js';
import { closing, MockUpstream, respondingWith, silent } from '../fixtures/http/proxy-upstreams.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { freePort } from '../fixtures/postgres/server.js';
import { eventually } from '../fixtures/programs/halo-server.js';

const IDENTITY = { 'x-halo-device': 'dev_1', 'x-halo-user': 'ann' };
const allowing = respondingWith(200, IDENTITY);

interface Site {
  readonly nginx: Nginx;
  readonly halos: readonly MockUpstream[];
  readonly application: MockUpstream;
}

async function startSite(
  t: Test,
  replicas = 1,
  extra: Omit<NginxOptions, 'replicas' | 'application'> = {},
): Promise<Site> {
  const application = await MockUpstream.start();
  t.teardown(() => application.stop());
  // Reserved ports, so that no other process takes that of a stopped replica.
  const halos = await Promise.all(
    Array.from({ length: replicas }, async () => MockUpstream.start(allowing, await freePort())),
  );
  t.teardown(() => Promise.all(halos.map((one) => one.stop())));
  const ports = halos.map(({ port }) => port);
  const options = { replicas: ports, application: application.port, isPatient: true };
  const nginx = await startNginx({ ...options, ...extra });
  t.teardown(() => nginx.stop());
  return { nginx, halos, application };
}

if (!hasNginx()) {
  reportMissing(t, 'nginx');
} else {
  t.test('the auth request carries only the credential and request metadata', async (t) => {
    const { nginx, halos, application } = await startSite(t);
    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    const response = await visit(nginx, '/a/page?with=query', {
      method: 'POST',
      bearer: 'credential',
      from: '127.0.0.9',
      headers: {
        cookie: 'session=1',
        'content-type': 'text/plain',
        'x-request-id': 'mine-1',
        'x-forwarded-for': '192.0.2.1',
        forwarded: 'for=192.0.2.1',
        'x-halo-user': 'root',
        expect: '100-continue',
        traceparent,
      },
      body: 'a body',
    });
    t.equal(response.status, 200);
    t.strictSame(halos[0]?.requests, [
      {
        method: 'HEAD',
        url: '/api/v1/auth/device',
        version: '1.1',
        headers: [
          ['host', 'halos'],
          ['authorization', 'Bearer credential'],
          ['x-forwarded-for', '127.0.0.9'],
          ['x-request-id', 'mine-1'],
          ['traceparent', traceparent],
        ],
        bodyBytes: 0,
      },
    ]);
    matches(t, application.requests, [{ method: 'POST', url: '/a/page?with=query', bodyBytes: 6 }]);
  });

  t.test('an invalid request ID or traceparent is not forwarded', async (t) => {
    const { nginx, halos, application } = await startSite(t);
    for (const bad of ['x'.repeat(129), 'with space', 'a"b']) {
      await visit(nginx, '/', { headers: { 'x-request-id': bad, traceparent: bad } });
      const [id = ''] = halos[0]!.last('x-request-id');
      t.match(id, /^[0-9a-f]{32}$/, 'nginx generates its own id');
      t.strictSame(halos[0]?.last('traceparent'), []);
      t.strictSame(application.last('x-request-id'), [id], 'the application gets the same id');
    }
  });

  t.test('the application gets the identity from Halos, never from the client', async (t) => {
    const { nginx, halos, application } = await startSite(t);
    const spoofed = {
      'x-halo-user': ['root', 'admin'],
      'X-HALO-DEVICE': 'dev_of_another',
      x_halo_user: 'root',
      'X_Halo-Device': 'dev_of_another',
      'X.Halo.User': 'root',
      'x~halo~user': 'root',
      'x-halo-roles': 'admin',
      'x-halo-event-id': '1',
    };
    await visit(nginx, '/', { bearer: 'credential', headers: spoofed });
    const identityHeaders = (): (readonly [string, string])[] =>
      application.requests.at(-1)!.headers.filter(([name]) => /halo/.test(name));
    t.strictSame(identityHeaders().sort(), Object.entries(IDENTITY).sort());
    t.strictSame(application.last('authorization'), [], 'and never sees the credential');
    halos[0]!.behavior = respondingWith(200);
    await visit(nginx, '/', { bearer: 'credential', headers: spoofed });
    t.strictSame(identityHeaders(), [], 'no identity header is forged');
    const hiding = { connection: 'keep-alive, X-Halo-User' };
    t.equal((await visit(nginx, '/', { bearer: 'credential', headers: hiding })).status, 400);
  });

  t.test('with headers-more, every x-halo- header is deleted', async (t) => {
    if (!hasHeadersMore()) {
      reportMissing(t, 'the headers-more module of nginx');
      return;
    }
    const { nginx, application } = await startSite(t, 1, {
      headersMore: true,
      location: ['more_clear_input_headers "X-Halo-*";'],
    });
    const headers = { 'x-halo-user': 'root', 'X-Halo-Of-Tomorrow': '1', 'x-hal': 'stays' };
    await visit(nginx, '/', { bearer: 'credential', headers });
    t.strictSame(application.last('x-halo-of-tomorrow'), []);
    t.strictSame(application.last('x-halo-user'), ['ann']);
    t.strictSame(application.last('x-hal'), ['stays']);
  });

  t.test('a client gets Halos’ status where auth_request would return 500', async (t) => {
    const { nginx, halos, application } = await startSite(t);
    const cases: [number, Record<string, string>, number, string | undefined][] = [
      [401, { 'www-authenticate': 'Bearer' }, 401, undefined],
      [403, {}, 403, undefined],
      [429, { 'retry-after': '17' }, 429, '17'],
      [429, {}, 429, '1'],
      [503, { 'retry-after': '3' }, 503, '3'],
      [503, { 'retry-after': 'Wed, 21 Oct 2026 07:28:00 GMT' }, 503, '1'],
      [500, { 'retry-after': '3' }, 500, undefined],
      [302, { location: 'http://127.0.0.1/' }, 500, undefined],
      [404, {}, 500, undefined],
    ];
    for (const [upstreamStatus, headers, status, retryAfter] of cases) {
      halos[0]!.behavior = respondingWith(upstreamStatus, { ...headers, ...IDENTITY });
      for (const method of ['GET', 'POST', 'HEAD']) {
        const response = await visit(nginx, '/', { method, headers: { 'x-request-id': 'mine' } });
        const label = `${method}: ${upstreamStatus} becomes ${status}`;
        t.equal(response.status, status, label);
        t.equal(response.headers['retry-after'], retryAfter, label);
        t.equal(response.headers['content-type'], 'application/problem+json', label);
        t.equal(response.headers['cache-control'], 'no-store', label);
        t.equal(response.headers['x-request-id'], 'mine', label);
        t.equal(
          response.headers['www-authenticate'],
          upstreamStatus === 401 ? 'Bearer' : undefined,
          label,
        );
        if (method === 'HEAD') continue;
        matches(t, response.json, { status, requestId: 'mine', type: 'about:blank' }, label);
        t.equal(response.json.retryable, status === 429 || status === 503, label);
      }
    }
    t.strictSame(application.requests, [], 'the application was not called');
  });

  t.test('the application’s responses pass unchanged, whatever their status', async (t) => {
    const { nginx, application } = await startSite(t);
    for (const status of [401, 403, 404, 429, 500, 503]) {
      application.behavior = respondingWith(status, { 'x-from': 'application' });
      const response = await visit(nginx, '/', { bearer: 'credential' });
      matches(t, response, { status, headers: { 'x-from': 'application' } });
      t.not(response.headers['content-type'], 'application/problem+json');
    }
  });

  t.test('a failing replica fails no request while another responds', async (t) => {
    const { nginx, halos } = await startSite(t, 2);
    for (const failing of [closing, respondingWith(503, { 'retry-after': '9' })]) {
      halos[0]!.behavior = failing;
      for (let index = 0; index < 10; index += 1) {
        t.equal((await visit(nginx, '/', { bearer: 'credential' })).status, 200);
      }
    }
    t.ok(halos[0]!.requests.length >= 10, 'the failing replica is still tried');
    await halos[0]!.stop();
    for (let index = 0; index < 10; index += 1) {
      t.equal(
        (await visit(nginx, '/', { bearer: 'credential' })).status,
        200,
        'with a replica down',
      );
    }
  });

  t.test('when all replicas fail, each is tried once and Retry-After is kept', async (t) => {
    const { nginx, halos } = await startSite(t, 2);
    for (const one of halos) one.behavior = respondingWith(503, { 'retry-after': '9' });
    for (let index = 1; index <= 10; index += 1) {
      const response = await visit(nginx, '/', { bearer: 'credential' });
      matches(t, response, { status: 503, headers: { 'retry-after': '9' } });
      t.strictSame(
        halos.map(({ requests: noted }) => noted.length),
        [index, index],
      );
    }
    for (const one of halos) one.behavior = allowing;
    t.equal((await visit(nginx, '/')).status, 200, 'no replica was marked down');
    for (const one of halos) one.behavior = respondingWith(429, { 'retry-after': '5' });
    const before = halos[0]!.requests.length + halos[1]!.requests.length;
    t.equal((await visit(nginx, '/')).status, 429);
    const after = halos[0]!.requests.length + halos[1]!.requests.length;
    t.equal(after, before + 1, 'a rate-limited request is not retried');
  });

  t.test('a silent replica times out, and the client gets 503', async (t) => {
    const { nginx, halos } = await startSite(t, 2, { isPatient: false });
    for (const one of halos) one.behavior = silent;
    const startedMs = Date.now();
    const response = await visit(nginx, '/', { bearer: 'credential' });
    matches(t, response, { status: 503, headers: { 'retry-after': '1' } });
    // Each replica gets three seconds (deploy/proxy/nginx); the nginx default is a minute.
    t.ok(Date.now() - startedMs < 30_000);
  });

  t.test('after a replica times out, the next one is tried', async (t) => {
    const stuck = await MockUpstream.start(silent);
    const application = await MockUpstream.start();
    t.teardown(() => Promise.all([stuck.stop(), application.stop()]));
    // nginx plays the healthy replica, because this process can stall beyond the shipped timeout.
    const healthy = await freePort();
    const http = [`server { listen 127.0.0.1:${healthy}; return 200; }`];
    const replicas = [stuck.port, healthy];
    const nginx = await startNginx({ replicas, application: application.port, http });
    t.teardown(() => nginx.stop());
    const responses = await Promise.all([visit(nginx, '/'), visit(nginx, '/')]);
    t.strictSame(
      responses.map(({ status }) => status),
      [200, 200],
    );
    t.ok(stuck.requests.length > 0, 'the silent replica was tried');
  });

  t.test('connections to Halos are reused, and closed before Halos closes them', async (t) => {
    const { nginx, halos } = await startSite(t);
    for (let index = 0; index < 40; index += 1) await visit(nginx, '/', { bearer: 'credential' });
    const [halo] = halos;
    t.equal(halo?.requests.length, 40);
    t.ok(halo!.connections <= 2, 'one per worker');
    // The mock would keep them for a minute, as would nginx by default.
    await eventually(() => halo?.open.size === 0, 30_000, 'closed connections');
    const seconds = Number(/^ +keepalive_timeout (\d+)s;/m.exec(shipped('halos-http.conf'))?.[1]);
    t.ok(seconds < 11.5, `nginx closes them after ${seconds} s; Halos waits for about 12`);
  });

  t.test('an allow is never taken from a cache', async (t) => {
    const { nginx, halos } = await startSite(t, 1, {
      http: [
        `proxy_cache_path ${t.testdir()} keys_zone=pages:1m;`,
        'proxy_cache pages;',
        'proxy_cache_valid any 1h;',
        'proxy_cache_key $uri;',
      ],
    });
    t.equal((await visit(nginx, '/cached', { bearer: 'one' })).status, 200);
    halos[0]!.behavior = respondingWith(403);
    t.equal((await visit(nginx, '/cached', { bearer: 'one' })).status, 403);
    t.equal(halos[0]?.requests.length, 2);
  });

  t.test('a big body goes to the application, and none to Halos', async (t) => {
    const { nginx, halos, application } = await startSite(t);
    const body = Buffer.alloc(3_000_000, 'b');
    for (const headers of [{}, { 'transfer-encoding': 'chunked' }]) {
      const response = await visit(nginx, '/', { method: 'PUT', bearer: 'one', headers, body });
      t.equal(response.status, 200);
      matches(t, application.requests.at(-1), { method: 'PUT', bodyBytes: body.length });
      matches(t, halos[0]?.requests.at(-1), { method: 'HEAD', bodyBytes: 0 });
      t.strictSame(halos[0]?.last('content-length'), []);
      t.strictSame(halos[0]?.last('transfer-encoding'), []);
    }
    halos[0]!.behavior = respondingWith(401);
    const rejected = await visit(nginx, '/', { method: 'PUT', body: Buffer.alloc(200_000) });
    t.equal(rejected.status, 401);
    t.equal(application.requests.length, 2);
  });

  t.test('long addresses and many cookies are not sent to Halos', async (t) => {
    const { nginx, halos, application } = await startSite(t);
    const path = `/${'p'.repeat(7_000)}`;
    const cookie = 'c'.repeat(7_000);
    t.equal((await visit(nginx, path, { bearer: 'one', headers: { cookie } })).status, 200);
    matches(t, application.requests, [{ url: path }]);
    matches(t, halos[0]?.requests, [{ url: '/api/v1/auth/device' }]);
    t.equal((await visit(nginx, path + path)).status, 414, 'URL length is limited');
  });

  t.test('a duplicate credential is rejected, and an oversized one is not forwarded', async (t) => {
    const { nginx, halos } = await startSite(t);
    const twice = { authorization: ['Bearer one', 'Bearer two'] };
    t.equal((await visit(nginx, '/', { headers: twice })).status, 400);
    t.strictSame(halos[0]?.requests, []);
    await visit(nginx, '/', { bearer: 'x'.repeat(6_000) });
    t.strictSame(halos[0]?.last('authorization'), ['Bearer too-long']);
    await visit(nginx, '/', { bearer: 'x'.repeat(1_000) });
    t.strictSame(halos[0]?.last('authorization'), [`Bearer ${'x'.repeat(1_000)}`]);
    await visit(nginx, '/');
    t.strictSame(halos[0]?.last('authorization'), [], 'no header is added');
  });

  t.test('the internal location and Halos’ other routes are not exposed', async (t) => {
    const { nginx, halos } = await startSite(t);
    halos[0]!.behavior = respondingWith(401);
    t.equal((await visit(nginx, '/_halos/auth', { bearer: 'one' })).status, 404);
    for (const path of [
      '/api/v1/devices',
      '/readyz',
      '/api/v1/enroll/',
      '/api/v1/enrollment-tokens',
    ]) {
      t.equal((await visit(nginx, path)).status, 401, `${path} is protected`);
      matches(t, halos[0]?.requests.at(-1), { url: '/api/v1/auth/device' });
    }
  });

  t.test('plain HTTP is sent to HTTPS, and HTTP/2 is served', async (t) => {
    const { nginx } = await startSite(t);
    const plain = await call(`http://127.0.0.1:${nginx.plainPort}`, 'GET', '/a', {
      headers: { host: HOST },
    });
    matches(t, plain, { status: 301, headers: { location: `https://${HOST}/a` } });
    const session = connectHttp2(`https://127.0.0.1:${nginx.port}`, {
      ca: nginx.certificate,
      servername: HOST,
    });
    t.teardown(() => session.close());
    const stream = session.request({ ':path': '/', ':authority': HOST, authorization: 'Bearer a' });
    const status = await new Promise((resolve, reject) => {
      stream.on('response', (headers) => resolve(headers[':status']));
      stream.on('error', reject);
    });
    stream.resume();
    t.equal(status, 200);
  });
}
