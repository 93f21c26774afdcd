/** Decisions on two real replicas, and servers without a valid policy. */
import { join } from 'node:path';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import { until } from '../../fixtures/postgres/stores.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { ADMIN_TOKEN, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { decide, input, PolicyLink, testDecisions } from './fixtures/decision-cases.js';

t.test('decisions on PostgreSQL', async (t) => {
  const policy = new PolicyLink();
  const { servers, stop } = await startReplicas(2, ['--policy-dir', policy.path]);
  t.teardown(stop);
  await testDecisions(t, policy, servers[0]!, servers[1]!);
});

t.test('no policy denies everything, and an invalid one keeps the server unready', async (t) => {
  const installation = newInstallation();
  const plain = await HaloServer.start(installation, [
    '--data-dir',
    join(installation.directory, 'a'),
  ]);
  t.teardown(() => plain.stop('SIGKILL'));
  const { json } = await decide(plain, ADMIN_TOKEN, input());
  matches(t, json, { decision: 'deny', reasons: ['no_policy'], ref: /^ev_/ });
  const policy = new PolicyLink({ 'schema.cedarschema': undefined });
  const storage = ['--data-dir', join(installation.directory, 'b')];
  const server = HaloServer.spawn(installation, storage, ['--policy-dir', policy.path]);
  t.teardown(() => server.stop('SIGKILL'));
  await until('the cause is logged', () => /The policy was rejected/.test(server.output), 90_000);
  t.notMatch(server.output, /"Ready\./);
  policy.swap();
  await until('it is ready', () => /"Ready\."/.test(server.output), 90_000);
});
