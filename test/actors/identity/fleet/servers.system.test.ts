/**
 * One fleet through real programs: on files, then imported into PostgreSQL with two replicas and
 * the previous release. The tests run in order and share that state.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import {
  BAD,
  enforced,
  GOOD,
  POSTURE_YAML,
  postureLoaded,
  sendReport,
} from '../../../fixtures/fleet.js';
import { TcpProxy } from '../../../fixtures/http/tcp-proxy.js';
import { keepAlive } from '../../../fixtures/keep-alive.js';
import { openDatabases } from '../../../fixtures/postgres/database.js';
import {
  eventually,
  HaloServer,
  newInstallation,
  retried,
} from '../../../fixtures/programs/halo-server.js';
import { importAndRetire } from '../../../fixtures/programs/import.js';
import {
  buildRelease,
  missingForRelease,
  RELEASE_BEFORE_BINDINGS,
} from '../../../server/fixtures/released-build.js';

keepAlive(t);

const installation = newInstallation();
const { directory, keyFile } = installation;
const file = (name: string, text: string): string => {
  writeFileSync(join(directory, name), text, { mode: 0o600 });
  return join(directory, name);
};
mkdirSync(join(directory, 'policy'));
file('policy/posture.yaml', POSTURE_YAML);
const databases = await openDatabases();
const database = await databases.database();
const { hostname, port } = new URL(database.url);
const proxy = await TcpProxy.start({ host: hostname, port: Number(port) });
const onDatabase = ['--database-url-file', file('url', database.url)];
const servers: HaloServer[] = [];
t.teardown(async () => {
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  await proxy.stop();
  await databases.stop();
});

async function start(storage: readonly string[]): Promise<HaloServer> {
  const server = await HaloServer.start(installation, storage, [
    '--policy-dir',
    join(directory, 'policy'),
  ]);
  servers.push(server);
  await postureLoaded(server);
  return server;
}

let one: HaloServer;
/** Reaches the database through `proxy`. */
let two: HaloServer;
let device: { id: string; credential: string };

t.test('an import keeps reports with their receipt times', async (t) => {
  const dataDir = join(directory, 'data');
  const onFiles = await start(['--data-dir', dataDir]);
  device = await onFiles.enrol();
  await sendReport(onFiles, device.credential, BAD);
  const { receivedAt } = (await sendReport(onFiles, device.credential, GOOD)).json;
  await onFiles.stop();
  const ran = await importAndRetire(dataDir, file('owner', database.ownerUrl), keyFile);
  t.equal(ran.exitCode, 0, ran.err);
  [one, two] = await Promise.all([
    start(onDatabase),
    start(['--database-url-file', file('proxied', proxy.urlOf(database.url))]),
  ]);
  const { json } = await retried(() => one.admin('GET', '/api/v1/fleet/reports'));
  t.match(json.items, [{ receivedAt, data: GOOD }]);
  t.equal(await enforced(two, device.credential), 'admitted');
});

t.test('a report on one replica applies immediately to the other’s cache', async (t) => {
  const { credential } = await one.enrol('bob');
  for (let round = 0; round < 2; round += 1) {
    await sendReport(one, credential, GOOD);
    for (let n = 0; n < 3; n += 1) t.equal(await enforced(two, credential), 'admitted');
    await sendReport(one, credential, BAD);
    t.equal(await enforced(two, credential), '403 posture_noncompliant');
  }
  const [row] = await database.sql(`SELECT count(*) FROM halo_journal WHERE stream = 'fleet'`);
  t.equal(Number(row?.['count']), 2, 'one row per device');
});

t.test('the previous release stays ready and admits nobody through the new route', async (t) => {
  const missing = missingForRelease(RELEASE_BEFORE_BINDINGS);
  if (missing !== undefined) return void t.not(missing, 'the history lacks it', missing);
  const old = await HaloServer.start(
    installation,
    onDatabase,
    [],
    buildRelease(RELEASE_BEFORE_BINDINGS),
  );
  servers.push(old);
  const { id, credential } = await old.enrol('dan');
  await sendReport(one, credential, GOOD);
  t.equal(await enforced(one, credential), 'admitted');
  t.equal(await enforced(old, credential), '404 route_unknown');
  const asDevice = (path: string) => retried(() => old.call('GET', path, { token: credential }));
  t.equal((await asDevice('/api/v1/auth/compliant-device/a')).status, 404);
  t.equal((await asDevice('/api/v1/auth/device')).status, 200);
  t.equal((await retried(() => old.call('GET', '/readyz'))).status, 200);
  await retried(() => old.admin('POST', `/api/v1/devices/${id}/revoke`, { reason: 'a test' }));
  t.equal(await enforced(one, credential), '403 device_revoked');
});

t.test('a storage outage never yields compliant', async (t) => {
  const token = device.credential;
  const path = `/api/v1/devices/${device.id}/posture`;
  const check = async () =>
    (await two.call('GET', '/api/v1/auth/compliant-device', { token })).status;
  t.equal(await enforced(two, token), 'admitted');
  proxy.refuse();
  // A read lease may outlast the connection by a few milliseconds.
  await eventually(async () => (await check()) !== 200, 10_000);
  const unknown = { posture: 'unknown', reasons: [{ code: 'store_unavailable' }] };
  const [status, ofDevice, ofUser, own] = await Promise.all([
    check(),
    two.admin('GET', path),
    two.admin('GET', '/api/v1/users/ann/posture'),
    two.call('GET', path, { token }),
  ]);
  t.same([status, own.status], [503, 503]);
  t.match(ofDevice.json, unknown);
  t.match(ofUser.json, unknown);
  proxy.heal();
  t.equal(await enforced(two, token), 'admitted');
});
