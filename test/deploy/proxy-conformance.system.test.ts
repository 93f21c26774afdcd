/** Conformance tests for every shipped proxy configuration, run against the real proxies. */

import { readdirSync, readFileSync } from 'node:fs';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { AUTHENTICATIONS } from '#apps/server/routes.js';
import { freshSecret, startFront } from '../fixtures/http/http-front.js';
import { hasNginx } from '../fixtures/http/nginx.js';
import { closing, MockUpstream, respondingWith } from '../fixtures/http/proxy-upstreams.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { hasHaproxy, startHaproxy } from './fixtures/haproxy.js';
import { nginxProxy, PROXIES, plainProxy, type RunningProxy, send } from './fixtures/proxies.js';

const IDENTITY_HEADERS = [
  ...new Set(AUTHENTICATIONS.flatMap(({ headers }) => Object.keys(headers))),
];
const IDENTITY = {
  agents: { 'x-halo-agent': 'planner', 'x-halo-root': 'first' },
  devices: { 'x-halo-device': 'dev_1', 'x-halo-user': 'ann' },
  people: { 'x-halo-groups': 'ops', 'x-halo-roles': 'viewer', 'x-halo-user': 'ann' },
};
/** The characters that a header name may have besides letters and digits (RFC 9110 §5.6.2). */
const SEPARATORS = [..."!#$%&'*+-.^_`|~"];
const UPGRADE = ['Connection: keep-alive, Upgrade', 'Upgrade: websocket'];
const JSON_TYPE = 'Content-Type: application/json';

function times(count: number, line: (index: number) => string): string[] {
  return Array.from({ length: count }, (_, index) => line(index));
}

/** Requests that the native HTTP server cannot parse, or that are close to its limits. */
function unusualRequests(path: string, host: string): Record<string, [string, string[], string?]> {
  const chunked = [JSON_TYPE, 'Transfer-Encoding: chunked'];
  return {
    'many headers': [`GET ${path}`, times(120, (index) => `x-note-${index}: 1`)],
    'headers near the limit': [`GET ${path}`, times(88, (index) => `x-note-${index}: 1`)],
    'many lookalike headers': [`GET ${path}`, times(120, (index) => `Authorization-${index}: 1`)],
    'a repeated header': [`GET ${path}`, times(120, () => 'X-Request-Id: a')],
    'odd header names': [`GET ${path}`, SEPARATORS.map((one) => `a${one}b: 1`)],
    'a tab in a value': [`GET ${path}`, ['Authorization: Bearer\ta', 'Cookie: a=\tb']],
    'non-ASCII values': [`GET ${path}`, ['Authorization: Bearer \xff', 'Cookie: a=\xe9']],
    'a control character': [`GET ${path}`, ['Authorization: Bearer \x01a', 'Cookie: a=\x01b']],
    'empty values': [`GET ${path}`, ['Authorization:', 'Cookie:']],
    'large headers': [`GET ${path}`, times(4, () => `Cookie: a=${'b'.repeat(6_000)}`)],
    'a long address': [`GET ${path}?a=${'b'.repeat(7_000)}`, []],
    'HTTP/1.0': [`GET ${path} HTTP/1.0`, []],
    'an absolute target': [`GET http://${host}${path}`, []],
    'an unknown method': [`M-SEARCH ${path}`, []],
    'a chunk extension': [`POST ${path}`, chunked, '2;a=b\r\n{}\r\n0\r\n\r\n'],
    'an undeclared trailer': [`POST ${path}`, chunked, '2\r\n{}\r\n0\r\na: b\r\n\r\n'],
    'a trailer': [`POST ${path}`, [...chunked, 'Trailer: a'], '2\r\n{}\r\n0\r\na: b\r\n\r\n'],
  };
}

/** Each unusual request gets a 4xx from the proxy or Halos, and does not affect the next one. */
async function checkUnusual(
  t: Test,
  proxy: RunningProxy,
  path: string,
  except = '',
): Promise<void> {
  const { status: usual } = await send(proxy, `GET ${path}`);
  t.ok(usual >= 400 && usual < 500, `${path}: ${usual}`);
  for (const [label, request] of Object.entries(unusualRequests(path, proxy.host))) {
    if (label === except) continue;
    const { status } = await send(proxy, ...request);
    t.ok(status >= 400 && status < 500, `${path}, ${label}: ${status}`);
    t.equal((await send(proxy, `GET ${path}`)).status, usual, `${path}, after ${label}`);
  }
}

async function upstream(t: Test, headers: Record<string, string> = {}): Promise<MockUpstream> {
  const started = await MockUpstream.start(respondingWith(200, headers));
  t.teardown(() => started.stop());
  return started;
}

async function realHalos(t: Test): Promise<number> {
  const front = await startFront();
  t.teardown(() => front.close());
  return front.port;
}

for (const [name, isInstalled, start] of PROXIES) {
  if (!isInstalled) {
    reportMissing(t, name);
    continue;
  }
  for (const site of ['devices', 'people', 'agents'] as const) {
    t.test(`${name} strips every identity header, for ${site}`, async (t) => {
      const halos = await upstream(t, IDENTITY[site]);
      const application = await upstream(t);
      const proxy = await start(t, site, { halos: halos.port, application: application.port });
      const forged = IDENTITY_HEADERS.flatMap((one) => [
        `${one}: root`,
        `${one.toUpperCase()}: root`,
      ]);
      t.equal((await send(proxy, 'GET /page', forged)).status, 200);
      const received = application.requests.at(-1)?.headers.filter(([one]) => /halo/.test(one));
      t.strictSame(received?.sort(), Object.entries(IDENTITY[site]));
    });
  }

  for (const site of ['devices', 'people'] as const) {
    t.test(`${name} protects an application for ${site}`, async (t) => {
      const halos = await upstream(t, IDENTITY[site]);
      const application = await upstream(t);
      const proxy = await start(t, site, { halos: halos.port, application: application.port });
      const seen = (by: MockUpstream, names: RegExp) =>
        by.requests
          .at(-1)
          ?.headers.filter(([one]) => names.test(one))
          .sort();
      const spoofed = SEPARATORS.flatMap((c) => [`X${c}Halo${c}User`, `X${c}Halo-User`, `A${c}B`]);
      const headers = [...new Set(spoofed)].map((one) => `${one}: root`);
      headers.push('X-Forwarded-For: 10.9.9.9', 'Forwarded: for=10.9.9.9');
      t.equal((await send(proxy, 'GET /page', headers)).status, 200);
      t.strictSame(
        seen(application, /halo|[^a-z-]/),
        Object.entries(IDENTITY[site]),
        'no spoofing',
      );
      // Caddy sends a passed header with an empty value if the client sent none.
      const atHalos = seen(halos, /halo|[^a-z-]|^forwarded|-for$/)?.filter(([, value]) => value);
      t.strictSame(atHalos, [['x-forwarded-for', '127.0.0.1']]);

      for (const value of ['X-Halo-User', 'keep-alive, x-halo-user']) {
        const { status } = await send(proxy, 'GET /', [`Connection: ${value}`]);
        // Traefik drops the list before the check; the others reject it.
        t.equal(status, name === 'Traefik' ? 200 : 400, `Connection: ${value}`);
        t.strictSame(application.last('x-halo-user'), ['ann'], 'the identity cannot be removed');
        t.notMatch(application.last('connection').join(), /halo/i);
      }

      t.equal((await send(proxy, 'GET /live', UPGRADE)).status, 101, 'a WebSocket passes');
      t.strictSame(application.last('x-halo-user'), ['ann']);
      halos.behavior = respondingWith(403);
      t.equal((await send(proxy, 'GET /live', UPGRADE)).status, 403, 'and is checked first');

      halos.behavior = closing;
      t.ok((await send(proxy, 'GET /')).status >= 500, 'a dropped check fails closed');
      halos.behavior = respondingWith(200, IDENTITY[site]);
      t.equal((await send(proxy, 'GET /')).status, 200, 'and does not mark the replica as down');
    });

    t.test(`${name} cleans or rejects what Halos cannot parse, for ${site}`, async (t) => {
      const ports = { halos: await realHalos(t), application: (await upstream(t)).port };
      const proxy = await start(t, site, ports);
      // A documented limit: Traefik can neither count nor merge repeated headers.
      const except = name === 'Traefik' ? 'a repeated header' : '';
      await checkUnusual(t, proxy, '/page', except);
      await checkUnusual(t, proxy, site === 'people' ? '/auth/callback' : '/api/v1/enroll', except);
    });
  }

  t.test(`${name} passes the routes of halod to Halos, and no other route`, async (t) => {
    const halos = await upstream(t, IDENTITY.devices);
    const application = await upstream(t);
    const proxy = await start(t, 'devices', { halos: halos.port, application: application.port });
    const before = application.requests.length;
    const authorization = `Bearer ${freshSecret('device')}`;
    const headers = [`Authorization: ${authorization}`, 'Idempotency-Key: k', 'Content-Length: 2'];
    const paths = ['halod', 'enroll', 'auth/device', 'fleet/reports', 'agent-credentials'];
    paths.push('devices/dev_1/rotate', 'devices/dev_1/posture');
    paths.push('catalog', 'hooks', 'hooks/calls', 'decisions/ev_1');
    paths.push('hooks/prompts', 'me/budgets', 'me/budgets/a/requests', 'me/budgets/a/cap');
    paths.push('me/connections');
    for (const url of paths.map((path) => `/api/v1/${path}`)) {
      t.equal((await send(proxy, `POST ${url}`, [...headers, JSON_TYPE], '{}')).status, 200);
      matches(t, halos.requests.at(-1), { method: 'POST', url, bodyBytes: 2 });
      const names = ['authorization', 'idempotency-key', 'content-type', 'x-forwarded-for'];
      const passed = names.flatMap((one) => halos.last(one));
      t.strictSame(passed, [authorization, 'k', 'application/json', '127.0.0.1']);
    }
    const large = [`Authorization: ${authorization}`, 'Content-Length: 1500000', JSON_TYPE];
    await send(proxy, 'POST /api/v1/hooks/calls', large, ' '.repeat(1_500_000));
    matches(t, halos.requests.at(-1), { bodyBytes: 1_500_000 }, 'a hook’s large call');
    const others = ['/api/v1/decisions/ev_1/approve', '/api/v1/devices/dev_1/revoke'];
    for (const url of others) await send(proxy, `POST ${url}`, headers, '{}');
    const reached = application.requests.slice(before).map(({ url }) => url);
    t.strictSame(reached, others);
    t.strictSame(halos.last('authorization'), [authorization], 'Halos checks the credential');
    t.strictSame(application.last('authorization'), [], 'the application never sees it');
  });
}

// No package of Envoy is available to the tests, so this only reads its files.
t.test('the first filter of each Envoy listener removes every identity header', async (t) => {
  const folder = new URL('../../../deploy/proxy/envoy/', import.meta.url);
  for (const file of readdirSync(folder)) {
    const { listeners } = parse(readFileSync(new URL(file, folder), 'utf8')).static_resources;
    for (const { filters } of listeners.flatMap((one: any) => one.filter_chains)) {
      const { mutations } = filters[0].typed_config.http_filters[0].typed_config;
      const removed: string[] = mutations.request_mutations.flatMap(
        (one: any) => one.remove_on_match?.key_matcher.contains ?? [],
      );
      const kept = IDENTITY_HEADERS.filter((one) => !removed.some((part) => one.includes(part)));
      t.strictSame(kept, [], file);
    }
  }
});

if (hasNginx()) {
  t.test('the nginx site for operators cleans or rejects what Halos cannot parse', async (t) => {
    const options = { replicas: [await realHalos(t)], application: 0, operators: true };
    await checkUnusual(t, await nginxProxy(t, options), '/api/v1/enroll');
  });
}

if (hasHaproxy()) {
  t.test('HAProxy cleans or rejects what Halos cannot parse', async (t) => {
    const port = await realHalos(t);
    await checkUnusual(t, plainProxy(t, await startHaproxy([port, port])), '/api/v1/enroll');
  });
}
