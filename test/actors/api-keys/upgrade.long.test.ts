/** Rotations, limits and lists of models beside release 1.4, and after a return to it. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RELEASE_1_4, testWithRelease } from '../../apps/server/fixtures/released-build.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer } from '../../fixtures/programs/halo-server.js';

const PATH = '/api/v1/api-keys';

keepAlive(t);

const create = async (server: HaloServer, more: object) =>
  (await server.admin('POST', PATH, { user: 'svc', name: 'job', ...more })).json;
const rotate = async (server: HaloServer, id: string, body = {}) =>
  (await server.admin('POST', `${PATH}/${id}/rotate`, body)).json;
const limitOf = async (server: HaloServer, budget: string, id: string) =>
  (await server.admin('GET', `/api/v1/budgets/${budget}?explain=${id}`)).json.limit;

async function admits(server: HaloServer, credential: string): Promise<boolean> {
  const { token } = (await server.admin('POST', '/api/v1/gateways', { name: 'edge' })).json;
  const admissions = [{ id: 'call', credential, audience: 'halo:gateway', clientAddress: '::1' }];
  const { json } = await server.call('POST', '/api/v1/admissions', { token, body: { admissions } });
  return json.admissions[0].admitted;
}

testWithRelease(t, RELEASE_1_4, 'no key gains from a mix of releases', async (t, program) => {
  const directory = t.testdir();
  const policy = join(directory, 'policy');
  mkdirSync(policy);
  const nameBudget = (name: string): void => {
    const budget = `{name: ${name}, per: key, unit: microusd, period: month, limit: $500}`;
    writeFileSync(join(directory, 'next'), `budgets: [${budget}]`);
    renameSync(join(directory, 'next'), join(policy, 'budgets.yaml'));
  };
  nameBudget('keys');
  const options = ['--policy-dir', policy];
  const cluster = await startReplicas(0, options);
  t.teardown(cluster.stop);
  const start = async (build?: string): Promise<HaloServer> => {
    const server = await HaloServer.start(cluster.installation, cluster.storage(), options, build);
    cluster.servers.push(server);
    return server;
  };
  const old = await start(program);
  const early = await create(old, { limit: 50 });
  const current = await start();
  const replicas = async () => (await current.admin('GET', '/api/v1/replicas')).json.items.length;
  await eventually(async () => (await replicas()) === 2, WITHIN_MS, 'both replicas');
  const copied = `SELECT 1 FROM halo_journal WHERE stream = 'api-keys' AND body LIKE '%overrides%'`;
  await eventually(
    async () => (await cluster.database.sql(copied)).length > 0,
    WITHIN_MS,
    'a copy',
  );

  matches(t, await create(current, { models: ['mini'] }), { code: 'replica_outdated' });
  matches(t, await rotate(current, early.id), { code: 'replica_outdated' });
  const late = await create(current, { limit: 60 });
  const raise = `/api/v1/budgets/keys/limits/${late.id}`;
  await current.admin('PUT', raise, { limit: 80, reason: 'More.' });
  await current.admin('DELETE', raise);
  t.equal(await limitOf(old, 'keys', late.id), 60);
  const replaced = await rotate(current, late.id, { overlapSeconds: 0 });
  t.strictSame([await admits(old, late.key), await admits(old, replaced.key)], [false, true]);

  await old.stop('SIGTERM');
  nameBudget('apps');
  await eventually(async () => (await limitOf(current, 'apps', early.id)) !== undefined, WITHIN_MS);
  t.equal(await limitOf(current, 'apps', early.id), 50, 'a limit from 1.4 follows its budget');
  const restricted = await create(current, { models: ['mini'] });
  const rotated = await rotate(current, early.id);
  const secrets = [restricted.key, early.key, rotated.key];
  const admitted = (server: HaloServer) => Promise.all(secrets.map((one) => admits(server, one)));
  t.strictSame(await admitted(current), [true, true, true]);

  const returned = await start(program);
  const hasLimit = async () => (await limitOf(returned, 'apps', late.id)) === 60;
  await eventually(hasLimit, WITHIN_MS, 'the limit in the renamed budget, on 1.4');
  t.strictSame(await admitted(returned), [false, false, true]);
  t.equal((await returned.admin('GET', PATH)).json.items.length, 3);
  for (const { id } of [restricted, early]) await returned.admin('DELETE', `${PATH}/${id}`);
  t.strictSame(await admitted(current), [false, false, false]);
});
