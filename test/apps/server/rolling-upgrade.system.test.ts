/**
 * The steps of upgrade-replicas.md, under load. Two replicas, a gateway and a `halod` go from the
 * last release to this build, and then the replicas alone go back.
 */
import t, { type Test } from 'tap';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import type { HaloServer } from '#test/fixtures/programs/halo-server.js';
import { programPath } from '#test/fixtures/programs/new-setup.js';
import { LAST_RELEASE, testWithRelease } from './fixtures/released-build.js';
import { startClients } from './fixtures/upgrade/clients.js';
import { FEATURES } from './fixtures/upgrade/features.js';
import { type Check, Site } from './fixtures/upgrade/site.js';
import { Traffic } from './fixtures/upgrade/traffic.js';

keepAlive(t);

testWithRelease(
  t,
  LAST_RELEASE,
  'an upgrade and a rollback lose no write and fail no call',
  upgrade,
);

async function upgrade(t: Test, server: string): Promise<void> {
  const site = await Site.start(t, server);
  const traffic = new Traffic(await startClients(site));
  t.teardown(() => traffic.stop());
  const drain = () => traffic.served();
  const step = async (name: string, change: () => Promise<void>): Promise<void> => {
    await traffic.served();
    traffic.step = name;
    await change();
    for (const replica of site.replicas) {
      for (const violations of site.invariants) t.strictSame(await violations(replica), [], name);
    }
  };
  const checks = new Map<string, Check>();

  await step('migrating', () => site.migrate(programPath));
  await step('upgrading the first replica', () => site.replaceReplica(0, programPath, drain));
  const [next, old] = site.replicas as [HaloServer, HaloServer];
  for (const { name, use } of FEATURES)
    await t.test(name, async (t) => void checks.set(name, await use(t, { old, next, site })));
  await step('upgrading the second replica', () => site.replaceReplica(1, programPath, drain));
  await step('upgrading the gateway', () => site.replaceGateway(programPath, drain));
  await step('updating halod', async () => {
    site.halod = programPath('halod');
  });
  await step('rolling back the first replica', () => site.replaceReplica(0, site.released, drain));
  await step('rolling back the second replica', () => site.replaceReplica(1, site.released, drain));
  await step('restarting the gateway', () => site.replaceGateway(programPath, drain));
  await traffic.served();
  await traffic.stop();
  t.strictSame(traffic.failures, [], 'no call failed');

  await site.stop();
  const checkAll = async (t: Test, replica: HaloServer): Promise<void> => {
    await traffic.check(t, replica);
    for (const [name, check] of checks) await t.test(name, (t) => check(t, replica));
  };
  await t.test('after the rollback', async (t) =>
    checkAll(t, await site.startReplica(site.released)),
  );
  await t.test('after another upgrade', async (t) =>
    checkAll(t, await site.startReplica(programPath)),
  );
}
