/**
 * The kill list on real servers, through the client library and the CLI: one process with the file
 * backend, and two replicas on one PostgreSQL.
 */
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import t, { type Test } from 'tap';
import {
  followKillList,
  type KillList,
  type KillListEvent,
} from '../../../../src/client/gateway.js';
import { StreamClient } from '../../../fixtures/http/stream-client.js';
import { startHaloCluster } from '../../../fixtures/programs/halo-cluster.js';
import {
  eventually,
  HaloServer,
  type Installation,
  newInstallation,
} from '../../../fixtures/programs/halo-server.js';

const HALO = fileURLToPath(new URL('../../../../src/cli/halo.js', import.meta.url));
const LIST = '/api/v1/kill-list';
const GATEWAYS = '/api/v1/gateways';
let written = 0;

/** Two servers of one installation. With the file backend, both are the same process. */
interface Site {
  readonly installation: Installation;
  readonly a: HaloServer;
  readonly b: HaloServer;
}

async function onFiles(t: Test): Promise<Site> {
  const installation = newInstallation();
  const data = join(installation.directory, 'data');
  const server = await HaloServer.start(installation, ['--data-dir', data]);
  t.teardown(() => server.stop('SIGKILL'));
  return { installation, a: server, b: server };
}

async function onPostgres(t: Test): Promise<Site> {
  const halo = await startHaloCluster(2);
  t.teardown(() => halo.stop());
  const [a, b] = halo.servers as [HaloServer, HaloServer];
  return { installation: halo.installation, a, b };
}

/** Runs `halo` as a child process. */
function halo(url: string, tokenFile: string, ...args: string[]) {
  const child = spawn(process.execPath, [HALO, ...args], {
    env: { HALO_URL: url, HALO_TOKEN_FILE: tokenFile, HALO_JSON: '1' },
  });
  const output = { out: '', err: '' };
  child.stdout.on('data', (chunk: Buffer) => {
    output.out += chunk.toString();
  });
  child.stderr.on('data', (chunk: Buffer) => {
    output.err += chunk.toString();
  });
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  return { output, ended, stop: () => child.kill('SIGKILL') };
}

function follow(t: Test, server: HaloServer, token: string) {
  const events: KillListEvent[] = [];
  const list: KillList = followKillList({
    url: server.url,
    token,
    onEvent: (event) => events.push(event),
  });
  t.teardown(() => list.close());
  return { list, events, types: () => events.map(({ type }) => type) };
}

async function makeGateway(
  server: HaloServer,
  name: string,
): Promise<{ id: string; token: string }> {
  return (await server.admin('POST', GATEWAYS, { name })).json;
}

async function operate(t: Test, { a, b }: Site): Promise<void> {
  const device = await a.enroll('carl');
  const gateway = await makeGateway(a, 'edge');
  const kill = (path: string, body: object) => a.admin('PUT', LIST + path, body);
  const first = await kill(`/device/${device.id}`, { reason: 'lost' });
  t.match(first, { status: 200, json: { version: 1, entry: { by: 'root', reason: 'lost' } } });
  t.equal(await b.authenticate(device.credential), 'device_killed', 'immediate on all replicas');
  const again = await b.admin('PUT', `${LIST}/device/${device.id}`, { reason: 'other' });
  t.match(again.json, { version: 1, entry: { reason: 'lost' } });
  const poll = await a.call('GET', LIST, { token: gateway.token });
  const etag = poll.headers.get('etag') ?? '';
  t.equal(etag, `"${poll.json.epoch}.1"`);
  const headers = { 'if-none-match': etag };
  const same = await b.call('GET', LIST, { token: gateway.token, headers });
  t.match([same.status, same.text], [304, ''], 'on any replica');
  await kill('/user/CARL', { reason: 'left' });
  t.equal((await b.call('GET', LIST, { token: gateway.token, headers })).json.version, 2);
  await b.admin('DELETE', `${LIST}/device/${device.id}`);
  t.equal(await a.authenticate(device.credential), 'device_killed', 'by the user’s kill');
  t.match((await b.admin('DELETE', `${LIST}/user/Carl`)).json, { version: 4 });
  t.equal(await a.authenticate(device.credential), 'in');
  const past = { reason: 'r', expiresAt: '2020-01-01T00:00:00Z' };
  t.match(await kill('/agent/a', past), { status: 422, json: { code: 'kill_already_expired' } });
  const key = { 'idempotency-key': 'one' };
  const keyed = (server: HaloServer, reason: string) =>
    server.call('PUT', `${LIST}/agent/keyed`, {
      token: 'a-token-for-tests-of-40-characters-00000',
      body: { reason },
      headers: key,
    });
  const made = await keyed(a, 'r');
  await b.admin('DELETE', `${LIST}/agent/keyed`);
  t.same((await keyed(b, 'r')).json, made.json, 'the response is replayed');
  t.equal((await keyed(b, 'other')).json.code, 'idempotency_mismatch');
  t.same((await a.admin('GET', LIST)).json.entries, [], 'the replay kills nothing');
}

async function rotateAndRemove(t: Test, { a, b }: Site): Promise<void> {
  const gateway = await makeGateway(a, 'rotating');
  const path = `${GATEWAYS}/${gateway.id}`;
  const rotate = async (overlapSeconds: number): Promise<string> =>
    (await a.admin('POST', `${path}/rotate`, { overlapSeconds })).json.token;
  const second = await rotate(600);
  t.equal((await b.call('GET', LIST, { token: second })).status, 200, 'the new token works');
  t.equal(
    (await b.call('GET', LIST, { token: gateway.token })).status,
    200,
    'the old token still works',
  );
  const old = follow(t, b, second);
  await old.list.ready();
  const token = await rotate(1);
  await eventually(() => old.types().includes('refused'), 20_000, 'the end of the overlap');
  const rejected = await a.call('GET', LIST, { token: second });
  t.match(rejected, { status: 401, json: { code: 'token_unknown' } });
  const current = follow(t, b, token);
  await current.list.ready();
  await a.admin('DELETE', path);
  await eventually(
    () => current.types().includes('refused'),
    20_000,
    'rejection after the removal',
  );
  t.match(await b.call('GET', LIST, { token }), { status: 401, json: { code: 'token_unknown' } });
  t.match(await b.admin('DELETE', path), { status: 200, json: { id: gateway.id } });
  t.match(await b.admin('POST', `${path}/rotate`), { json: { code: 'gateway_not_found' } });
}

async function waitForAll(t: Test, { a, b, installation }: Site): Promise<void> {
  const gateway = await makeGateway(a, 'proven');
  const silent = await makeGateway(a, 'silent');
  const near = follow(t, a, gateway.token);
  const far = follow(t, b, gateway.token);
  await Promise.all([near.list.ready(), far.list.ready()]);
  const tokenFile = installation.tokenFile;
  const kill = ['kill', 'agent', 'evil', '--reason', 'r', '--wait', '--connected-only'];
  const killing = halo(a.url, tokenFile, ...kill);
  t.equal(await killing.ended, 0, killing.output.err);
  t.ok(near.list.find('agent', 'evil'));
  t.ok(far.list.find('agent', 'evil'), 'the gateway has the kill');
  const { version } = JSON.parse(killing.output.out);
  const isAcknowledged = async (): Promise<boolean> => {
    const { items } = (await b.admin('GET', GATEWAYS)).json;
    const seen = items.find(({ id }: { id: string }) => id === gateway.id);
    return seen.connections === 2 && seen.ackVersion === version;
  };
  await eventually(isAcknowledged, 20_000, 'both acknowledgments on the other replica');
  const nonReading = await StreamClient.open(b.url, { token: silent.token });
  t.teardown(() => nonReading.destroy());
  // The command repeats this kill, so its timeout does not race with the acknowledgments.
  await a.admin('PUT', `${LIST}/agent/worse`, { reason: 'r' });
  const isOnlySilentBehind = async (): Promise<boolean> => {
    const { items } = (await a.admin('GET', `${GATEWAYS}?behind=true`)).json;
    return items.length === 1 && items[0].id === silent.id;
  };
  await eventually(isOnlySilentBehind, 20_000, 'only the silent gateway is behind');
  const again = ['kill', 'agent', 'worse', '--reason', 'r', '--wait', '--timeout', '1s'];
  const failing = halo(a.url, tokenFile, ...again);
  t.equal(await failing.ended, 1);
  t.match(JSON.parse(failing.output.out).laggards, [{ gateway: silent.id, name: 'silent' }]);
}

async function watchFromElsewhere(t: Test, { a, b, installation }: Site): Promise<void> {
  const gateway = await makeGateway(a, 'watching');
  written += 1;
  const tokenFile = join(installation.directory, `gateway-${written}`);
  writeFileSync(tokenFile, gateway.token);
  const watching = halo(b.url, tokenFile, 'gateway', 'watch');
  t.teardown(() => watching.stop());
  await eventually(() => watching.output.out.includes('"list"'), 30_000, 'the first list');
  const soon = new Date(Date.now() + 3_000).toISOString();
  await a.admin('PUT', `${LIST}/agent/brief`, { reason: 'r', expiresAt: soon });
  await eventually(() => watching.output.out.includes('"brief"'), 20_000, 'the kill');
  await eventually(() => /"lift":\[{"kind":"agent","id":"brief"/.test(watching.output.out), 20_000);
  const changes = watching.output.out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line))
    .filter(({ type }) => type === 'change');
  t.equal(changes.length, 2, 'an expiry is one lift');
  t.equal(changes[1].version, changes[0].version + 1);
  await a.admin('DELETE', `${GATEWAYS}/${gateway.id}`);
  t.equal(await watching.ended, 1, 'exits once rejected');
}

for (const [where, open] of [
  ['file backend', onFiles],
  ['two replicas', onPostgres],
] as const) {
  t.test(`${where}: kills, lifts, tokens, acknowledgments and watchers`, async (t) => {
    const site = await open(t);
    await t.test(`${where}: kill, poll and lift`, (t) => operate(t, site));
    await t.test(`${where}: a token is rotated and removed`, (t) => rotateAndRemove(t, site));
    await t.test(`${where}: a kill waits for every gateway`, (t) => waitForAll(t, site));
    await t.test(`${where}: a watcher sees changes by others`, (t) => watchFromElsewhere(t, site));
  });
}
