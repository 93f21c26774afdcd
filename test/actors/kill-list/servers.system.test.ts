/** The kill list on two real replicas. */
import t from 'tap';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import type { HaloServer } from '../../fixtures/programs/halo-server.js';
import { testKillList } from './fixtures/kill-list-cases.js';

t.test('two replicas: kills, lifts, tokens, acknowledgments and watchers', async (t) => {
  const { installation, servers, stop } = await startReplicas(2);
  t.teardown(stop);
  const [a, b] = servers as [HaloServer, HaloServer];
  await testKillList(t, { installation, a, b });
});
