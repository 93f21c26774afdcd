/** The outbound client behind a proxy, with a private CA, and with address rules. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { OPTIONAL_LOOKUP_MAX_MS, privateAddressRule } from '#http/outbound/address-rule.js';
import {
  OutboundClient,
  type OutboundOptions,
  type OutboundRequest,
} from '#http/outbound/client.js';
import { fetchWith } from '#http/outbound/fetch.js';
import { exceptionsIn, isExempt } from '#http/outbound/no-proxy.js';
import { TUNNEL_MAX_MS } from '#http/outbound/tunnel.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { newAuthority } from '../../fixtures/http/certificate.js';
import { CompanyNetwork, PROXY_KEY } from '../../fixtures/http/company-network.js';
import { rejectsWith } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const SITE = 'https://site.corp.test/path?secret=1';
const SOON_MS = 10_000;
const ANY = privateAddressRule(true);
const PUBLIC = privateAddressRule(false);

/** Deadlines pass only when a test calls `expire`. */
async function setUp(t: Test, isTls = false) {
  const network = await CompanyNetwork.start(t, isTls);
  const received: IncomingHttpHeaders[] = [];
  const site = { respond: ((_request, response) => response.end('hello')) as RequestListener };
  const server = createServer((request, response) => {
    received.push(request.headers);
    site.respond(request, response);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close().closeAllConnections());
  const { port } = server.address() as AddressInfo;
  await network.add('site.corp.test', port);
  const lookups: string[] = [];
  const find = async (host: string) => {
    lookups.push(host);
    return [{ address: '127.0.0.1', family: 4 }];
  };
  const deadlines = new Map<number, () => void>();
  const schedule: Clock['schedule'] = (callback, delayMs) => {
    deadlines.set(delayMs, callback);
    return { cancel: () => undefined };
  };
  const proxy = { url: network.proxyUrl, exceptions: [] as string[], key: async () => PROXY_KEY };
  const clientWith = (options: OutboundOptions = {}) =>
    new OutboundClient({
      proxy,
      ca: [network.authority.certificate],
      hosts: { find },
      clock: { ...systemClock, schedule },
      ...options,
    });
  const get = async (
    url: string,
    more: Partial<OutboundRequest> = {},
    options?: OutboundOptions,
  ) => {
    const request = { url: new URL(url), method: 'GET', signal: new AbortController().signal };
    return text(await clientWith(options).send({ ...request, ...more }));
  };
  const expire = async (delayMs: number): Promise<void> => {
    await eventually(() => deadlines.has(delayMs), SOON_MS);
    deadlines.get(delayMs)?.();
  };
  const named = `the proxy ${new URL(network.proxyUrl).host}`;
  return { network, site, port, received, lookups, proxy, clientWith, get, expire, named };
}

for (const isTls of [false, true]) {
  t.test(
    `an ${isTls ? 'https' : 'http'} proxy resolves names and keeps its password`,
    async (t) => {
      const { network, get, received, lookups } = await setUp(t, isTls);
      network.key = PROXY_KEY;
      t.equal(await get(SITE, { rule: PUBLIC }), 'hello');
      t.equal(await get('http://site.corp.test/'), 'hello');
      t.strictSame(network.requested, ['site.corp.test:443', 'site.corp.test:80']);
      t.strictSame(lookups, [], 'no local DNS');
      const headers = { 'user-agent': 'halos', host: 'site.corp.test', connection: 'close' };
      t.strictSame(
        received.map((one) => ({ ...one })),
        [headers, headers],
      );
      await eventually(() => network.openConnections === 0, SOON_MS);
    },
  );
}

t.test('a proxy’s rejection names the proxy and the setting, and nothing secret', async (t) => {
  const { network, get, named, received } = await setUp(t);
  const returned = (status: number) => `${named} returned ${status} for site.corp.test:443`;
  const check = 'check HALO_OUTBOUND_PROXY_KEY_FILE';
  network.key = 'halos:another';
  await rejectsWith(t, get(SITE), { code: 'PROXY_407', message: `${returned(407)}; ${check}` });
  network.response = '407 Denied\r\nProxy-Authenticate: NTLM';
  await rejectsWith(t, get(SITE), {
    message: `${returned(407)}, and does not offer Basic authentication; ${check}`,
  });
  network.response = '403 Forbidden';
  await rejectsWith(t, get(SITE, { rule: ANY }), {
    message: `${returned(403)}; allow the host at the proxy, or list it in HALO_OUTBOUND_NO_PROXY`,
  });
  network.response = 'nonsense';
  await rejectsWith(t, get(SITE), { code: /^PROXY_HPE_/, message: new RegExp(`^${named} `) });
  t.strictSame(received, [], 'the proxy is never bypassed');
});

t.test('a hanging proxy is named at its deadline or the caller’s, and disconnected', async (t) => {
  const { network, get, expire, named } = await setUp(t);
  network.response = 'hang';
  const late = { message: `${named} did not connect to site.corp.test:443 in time` };
  await Promise.all([rejectsWith(t, get(SITE), late), expire(TUNNEL_MAX_MS)]);
  const stop = new AbortController();
  const before = network.requested.length;
  const waiting = get(SITE, { signal: stop.signal });
  await eventually(() => network.requested.length > before, SOON_MS);
  stop.abort();
  await rejectsWith(t, waiting, late);
  await eventually(() => network.openConnections === 0, SOON_MS);
});

t.test('an invalid header fails only its request, and closes the tunnel', async (t) => {
  const { network, get } = await setUp(t);
  const headers = { authorization: 'Bearer two\nlines' };
  await rejectsWith(t, get(SITE, { headers }), { code: 'ERR_INVALID_CHAR' });
  await eventually(() => network.openConnections === 0, SOON_MS);
});

t.test('certificates are verified inside the tunnel, and errors name the CA setting', async (t) => {
  const { network, port, get, named, received } = await setUp(t);
  const untrusted = `UNABLE_TO_VERIFY_LEAF_SIGNATURE through ${named}`;
  await rejectsWith(t, get(SITE, {}, { ca: undefined }), {
    message: `${untrusted}; for a private CA or TLS inspection, set HALO_OUTBOUND_CA_FILE`,
  });
  const other = newAuthority('Other Root').certificate;
  await rejectsWith(t, get(SITE, {}, { ca: [other] }), {
    message: `${untrusted}; HALO_OUTBOUND_CA_FILE lacks its root certificate`,
  });
  await rejectsWith(t, get(SITE, { ca: other }), {
    message: `${untrusted}; caFile lacks its root certificate`,
  });
  for (const host of ['wrong.corp.test', '192.0.2.1']) {
    const origin = await network.add(host, port, '127.0.0.1');
    await rejectsWith(t, get(origin), { code: 'ERR_TLS_CERT_ALTNAME_INVALID' });
  }
  t.strictSame(received, []);
  t.equal(await get(SITE, { ca: network.authority.certificate }, { ca: [other] }), 'hello');
});

t.test('loopback and exceptions are direct, with the private CA and address rules', async (t) => {
  const { network, port, proxy, get, lookups } = await setUp(t);
  proxy.exceptions.push('.corp.test');
  const direct = `https://site.corp.test:${network.portOf('site.corp.test')}/`;
  t.equal(await get(direct, { rule: ANY }), 'hello');
  await rejectsWith(t, get(direct, { rule: PUBLIC }), { code: 'ADDRESS_REJECTED' });
  t.strictSame(lookups, ['site.corp.test', 'site.corp.test']);
  t.equal(await get(`http://127.0.0.1:${port}/`), 'hello');
  await network.add('127.0.0.1', port);
  for (const options of [{}, { proxy: undefined }]) {
    t.equal(await get(`https://127.0.0.1:${network.portOf('127.0.0.1')}/`, {}, options), 'hello');
  }
  for (const host of ['localhost', 'app.localhost.', '127.0.0.1']) {
    const request = get(`http://${host}:${port}/`, { rule: PUBLIC });
    await rejectsWith(t, request, { code: 'ADDRESS_REJECTED' });
  }
  t.strictSame(network.requested, []);
});

t.test('exceptions follow the syntax of NO_PROXY', async (t) => {
  for (const [list, url, expected] of [
    ['*', 'https://a.test', true],
    ['other.test, CORP.test', 'https://a.corp.test', true],
    ['.corp.test', 'https://corp.test', true],
    ['*.corp.test', 'https://a.b.corp.test', true],
    ['corp.test', 'https://notcorp.test', false],
    ['corp.test:80', 'http://corp.test', true],
    ['corp.test:80', 'https://corp.test', false],
    ['192.0.2.0/24', 'https://192.0.2.7:8443', true],
    ['192.0.2.0/24', 'https://198.51.100.7', false],
    ['192.0.2.0/24', 'https://corp.test', false],
    ['2001:db8::/32', 'https://[2001:db8::1]', true],
    ['2001:db8:0::1', 'https://[2001:db8::1]', true],
    ['[2001:db8::1]:443', 'https://[2001:db8::1]', true],
  ] as const) {
    const isMatch = exceptionsIn(list).some((entry) => isExempt(new URL(url), entry));
    t.equal(isMatch, expected, `${url} with ${list}`);
  }
});

t.test('behind a proxy, an address rule checks the addresses in URLs', async (t) => {
  const { network, port, get } = await setUp(t);
  const literal = await network.add('192.0.2.1', port);
  for (const url of [literal, 'https://0xc0.0.2.1/', 'https://[::ffff:192.0.2.1]/']) {
    await rejectsWith(t, get(url, { rule: PUBLIC }), { code: 'ADDRESS_REJECTED' });
  }
  const needsAddress = { ...ANY, needsAddress: true };
  await rejectsWith(t, get(SITE, { rule: needsAddress }), { code: 'ADDRESS_UNKNOWN' });
  t.strictSame(network.requested, []);
  t.equal(await get(literal, { rule: ANY }), 'hello');
});

t.test('a request’s own proxy wins, and uses local DNS only if that responds', async (t) => {
  const { network, get, expire } = await setUp(t);
  const unused = await CompanyNetwork.start(t);
  const proxy = { url: unused.proxyUrl, exceptions: ['*'], key: async () => null };
  const own = { proxy: { url: network.proxyUrl, key: null }, rule: PUBLIC };
  const silent = { find: () => new Promise<never>(() => undefined) };
  const [body] = await Promise.all([
    get(SITE, own, { proxy, hosts: silent }),
    expire(OPTIONAL_LOOKUP_MAX_MS),
  ]);
  t.equal(body, 'hello');
  await rejectsWith(t, get(SITE, own, { proxy }), { code: 'ADDRESS_REJECTED' });
  t.strictSame([network.requested, unused.requested], [['site.corp.test:443'], []]);
});

t.test('a failed direct connection mentions an ignored proxy variable', async (t) => {
  const { get } = await setUp(t);
  const options = { proxy: undefined, ignoredProxyNote: 'a note', hosts: { find: async () => [] } };
  await rejectsWith(t, get(SITE, { rule: ANY }, options), { message: 'ENOTFOUND; a note' });
});

t.test('as fetch, it decompresses, follows no redirect, and reports a cut body', async (t) => {
  const { network, site, clientWith } = await setUp(t);
  const send = fetchWith(clientWith());
  site.respond = async (request, response) => {
    response.writeHead(201, { 'content-encoding': 'gzip' }).end(gzipSync(await text(request)));
  };
  const posted = await send(SITE, { method: 'POST', body: new URLSearchParams({ a: 'ä' }) });
  t.strictSame([posted.status, await posted.text()], [201, 'a=%C3%A4']);
  for (const status of [204, 302]) {
    site.respond = (_request, response) => response.writeHead(status, { location: '/' }).end();
    const response = await send(SITE, {});
    t.strictSame([response.status, await response.text()], [status, '']);
  }
  site.respond = (_request, response) => response.write('part', () => response.destroy());
  await rejectsWith(
    t,
    send(SITE, {}).then((one) => one.text()),
    { code: 'ECONNRESET' },
  );
  site.respond = (_request, response) => response.write('part');
  await (await send(SITE, {})).body?.cancel();
  const stop = new AbortController();
  const endless = await send(SITE, { signal: stop.signal });
  stop.abort();
  await rejectsWith(t, endless.text(), { message: 'timeout' });
  site.respond = (_request, response) =>
    response.socket?.end('HTTP/1.1 101 Other\r\nConnection: upgrade\r\nUpgrade: other\r\n\r\n');
  await rejectsWith(t, send(SITE, {}), { name: 'OutboundError' });
  await eventually(() => network.openConnections === 0, SOON_MS);
});
