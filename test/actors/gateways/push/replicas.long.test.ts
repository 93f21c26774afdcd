/** A rolling restart of two real replicas with many gateway connections. */
import t from 'tap';
import { startReplicas } from '#test/fixtures/programs/halo-cluster.js';
import { restartUnderConnections } from '../fixtures/rolling-restart.js';

t.test('a rolling restart under 1,000 connections loses no kill', async (t) => {
  const cluster = await startReplicas(2);
  t.teardown(() => cluster.stop());
  await restartUnderConnections(t, cluster, 1_000);
});
