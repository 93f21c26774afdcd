/** Own limits through an upgrade from release 1.5, and beside one of its replicas. */
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import t from 'tap';
import { RELEASE_1_5, testWithRelease } from '../../apps/server/fixtures/released-build.js';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer } from '../../fixtures/programs/halo-server.js';

keepAlive(t);

testWithRelease(
  t,
  RELEASE_1_5,
  'only a later change of period converts a limit',
  async (t, program) => {
    const directory = t.testdir();
    const policy = join(directory, 'policy');
    mkdirSync(policy);
    const writePeriod = (period: string): void => {
      const budgets = ['user', 'key'].map((per) => ({
        name: per,
        per,
        unit: 'microusd',
        period,
        limit: 1e9,
      }));
      writeFileSync(join(directory, 'next'), JSON.stringify({ budgets }));
      renameSync(join(directory, 'next'), join(policy, 'budgets.yaml'));
    };
    writePeriod('month');
    const options = ['--policy-dir', policy];
    const cluster = await startReplicas(0, options);
    t.teardown(cluster.stop);
    const start = async (build?: string): Promise<HaloServer> => {
      const server = await HaloServer.start(
        cluster.installation,
        cluster.storage(),
        options,
        build,
      );
      cluster.servers.push(server);
      return server;
    };
    const changePeriod = async (period: string): Promise<void> => {
      writePeriod(period);
      for (const server of cluster.servers) {
        const isLoaded = async () =>
          (await server.admin('GET', '/api/v1/budgets')).json.items[0].period === period;
        await eventually(isLoaded, WITHIN_MS, 'the period');
      }
    };
    const limit = (server: HaloServer, user: string) =>
      server.admin('PUT', `/api/v1/budgets/user/limits/${user}`, { limit: 70, reason: 'A test.' });

    const old = await start(program);
    const { id } = (
      await old.admin('POST', '/api/v1/api-keys', { user: 'svc', name: 'job', limit: 70 })
    ).json;
    await limit(old, 'ann');
    await changePeriod('week');
    const current = await start();
    const noted = `SELECT 1 FROM halo_documents WHERE kind = 'budget-first-periods'`;
    await eventually(
      async () => (await cluster.database.sql(noted)).length > 0,
      WITHIN_MS,
      'the periods',
    );
    await limit(old, 'bob');
    await limit(current, 'cy');
    const limitsAt = (server: HaloServer) =>
      Promise.all(
        [`key?explain=${id}`, 'user?explain=ann', 'user?explain=bob', 'user?explain=cy'].map(
          async (path) => (await server.admin('GET', `/api/v1/budgets/${path}`)).json.limit,
        ),
      );
    t.strictSame(await limitsAt(current), [70, 70, 70, 70], 'the upgrade changes no limit');

    await changePeriod('day');
    const isConverted = async () => isDeepStrictEqual(await limitsAt(current), [10, 10, 10, 10]);
    await eventually(isConverted, WITHIN_MS, 'the converted limits');
    t.strictSame(await limitsAt(old), [70, 70, 70, 70], 'release 1.5 applies the amounts');
  },
);
