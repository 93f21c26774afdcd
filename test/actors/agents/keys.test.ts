/** Loading and caching of workload issuers' keys, and validation of `workloads.yaml`. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { workloadsFile } from '#actors/agents/settings.js';
import { IssuerKeys } from '#actors/agents/tokens/issuer-keys.js';
import { loadKeys } from '#actors/agents/tokens/jwks-source.js';
import { WorkloadVerifier } from '#actors/agents/tokens/workload-verifier.js';
import { OutboundClient } from '#http/outbound/client.js';
import { canonicalHost } from '#policy/request/egress.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { Issuer, workloadEntry } from '../../fixtures/agents/issuer.js';
import {
  MockUpstream,
  respondingWith,
  type UpstreamBehavior,
} from '../../fixtures/http/proxy-upstreams.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches, throwsWith } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';

keepAlive(t);
const old = new Issuer();
const next = new Issuer();
const stranger = new Issuer();

function publishing(...issuers: Issuer[]): UpstreamBehavior {
  const body = JSON.stringify({ keys: issuers.map(({ jwk }) => jwk) });
  return (response) => response.writeHead(200, { 'cache-control': 'max-age=600' }).end(body);
}

const outbound = new OutboundClient();
const services = { outbound, clock: systemClock };

async function served(t: Test) {
  const server = await MockUpstream.start(publishing(old));
  t.teardown(() => server.stop());
  const source = { jwksUrl: `http://127.0.0.1:${server.port}/keys` };
  const time = { nowMs: 0 };
  const clock = { ...systemClock, monotonicMs: () => time.nowMs };
  const keys = new IssuerKeys(() => loadKeys(source, null, { outbound, clock }), clock, String);
  return { server, source, time, verify: async (by: Issuer) => keys.verify(await by.token('a')) };
}

t.test('a rotated key is loaded once, and no request is rejected', async (t) => {
  const { server, time, verify } = await served(t);
  t.equal(await verify(old), 'valid');
  server.behavior = publishing(old, next);
  const verdicts = await Promise.all([next, old, next, next].map(verify));
  t.strictSame(verdicts, ['valid', 'valid', 'valid', 'valid']);
  t.equal(await verify(stranger), 'unavailable', 'refreshes are throttled');
  t.equal(server.requests.length, 2);
  time.nowMs = 30_000;
  t.equal(await verify(stranger), 'invalid');
  t.equal(server.requests.length, 3);
});

function verifierOf(sources: Record<string, object>) {
  const workloads = Object.entries(sources).map(([name, source]) =>
    workloadEntry('a', { name, jwksFile: undefined, ...source }),
  );
  const settings = settingsOf({ 'workloads.yaml': JSON.stringify({ workloads }) });
  const verifier = new WorkloadVerifier(null, services, silentLog);
  return async (token: Promise<string>) =>
    verifier.verify(await token, settings.of(workloadsFile).workloads);
}

t.test('a cluster’s tokens do not throttle the key rotation of another', async (t) => {
  const east = await served(t);
  const west = await served(t);
  west.server.behavior = publishing(stranger);
  const verify = verifierOf({ east: east.source, west: west.source });
  for (const _ of [1, 2]) matches(t, await verify(stranger.token('a')), { workload: 'west' });
  t.equal(east.server.requests.length, 1);
  east.server.behavior = publishing(old, next);
  matches(t, await verify(next.token('a')), { workload: 'east' });
});

t.test('an issuer without key IDs can rotate its key', async (t) => {
  const { server, verify } = await served(t);
  const unnamed = () => new Issuer('ES256', null);
  t.equal(await verify(old), 'valid');
  const rotated = unnamed();
  server.behavior = publishing(old, rotated);
  t.equal(await verify(rotated), 'valid');
  t.equal(await verify(unnamed()), 'invalid', 'forgeries still count as bad signatures');
  t.equal(server.requests.length, 2);
});

t.test('tokens with an empty jti are not replays of each other', async (t) => {
  const verify = verifierOf({ only: (await served(t)).source });
  const idOf = async (iat: number) => (await verify(old.token('a', { jti: '', iat }))).replayId;
  t.not(await idOf(1), await idOf(2));
});

t.test('keys are cached for max-age, and kept during an outage', async (t) => {
  const { server, time, verify } = await served(t);
  await verify(old);
  time.nowMs = 599_000;
  await verify(old);
  t.equal(server.requests.length, 1);
  server.behavior = respondingWith(500);
  time.nowMs = 601_000;
  t.strictSame(
    [await verify(old), await verify(old), server.requests.length],
    ['valid', 'valid', 2],
  );
  server.behavior = publishing(next);
  time.nowMs = 640_000;
  t.equal(await verify(old), 'invalid', 'a withdrawn key stops working');
});

t.test('redirects, large responses and files outside the directory are rejected', async (t) => {
  const { server, source } = await served(t);
  server.behavior = respondingWith(302, { location: '/other' });
  await t.rejects(loadKeys(source, null, services), /status 302/);
  server.behavior = (response) => response.end(' '.repeat(1024 * 1024 + 1));
  await t.rejects(loadKeys(source, null, services), /more than 1 MiB/);
  const base = t.testdir({ secret: 'x', files: { link: t.fixture('symlink', '../secret') } });
  const files = join(base, 'files');
  for (const tokenFile of ['../secret', 'link', join(base, 'secret')]) {
    await t.rejects(loadKeys({ ...source, tokenFile }, files, services), /outside/);
  }
  await t.rejects(loadKeys({ jwksFile: 'a' }, null, services), /--workload-files-dir/);
  t.equal(server.requests.length, 2, 'nothing was sent');
  server.behavior = publishing(old);
  writeFileSync(join(files, 'token'), 'abc\n');
  await loadKeys({ ...source, tokenFile: 'token' }, files, services);
  t.strictSame(server.last('authorization'), ['Bearer abc']);
});

t.test('unsafe entries are rejected with the cause', async (t) => {
  const faults: [object, RegExp][] = [
    [{ issuer: 'https://token.actions.githubusercontent.com', match: { ref: 'a' } }, /anyone can/],
    [{ issuer: 'https://gitlab.com', match: { ref: 'a' } }, /anyone can/],
    [{ match: {} }, /at least one claim/],
    [{ jwksFile: undefined, jwksUrl: 'http://example.com/keys' }, /must be an https URL/],
    [{ jwksUrl: 'https://example.com/keys' }, /either jwksUrl or jwksFile/],
    [{ ttl: '13h' }, /10s to 12h/],
    [{ audiences: [] }, /at least one audience/],
    [{ scope: ['two words'] }, /list of ASCII words/],
  ];
  for (const [change, message] of faults) {
    const text = JSON.stringify({ workloads: [workloadEntry('a', change)] });
    throwsWith(t, () => settingsOf({ 'workloads.yaml': text }), message);
  }
});

t.test('every spelling of a host has one canonical form', async (t) => {
  const hosts = {
    'API.Example.com.': 'api.example.com:443',
    'bücher.example:080': 'xn--bcher-kva.example:80',
    '0x7f.1': '127.0.0.1:443',
    '[0:0::1]:8443': '[::1]:8443',
    'user@example.com': undefined,
    'example.com..': undefined,
    'example.com:70000': undefined,
  };
  for (const [text, host] of Object.entries(hosts)) t.equal(canonicalHost(text, 443), host, text);
});
