/** The number of audit events waiting in the outbox is observable. */
import t from 'tap';
import { holdDrains } from '../../fixtures/postgres/drain-lock.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';

const REPORTED_WITHIN_MS = 30_000;

t.test('the outbox length is reported in the status and in the metrics', async (t) => {
  const halo = await startReplicas(1);
  t.teardown(() => halo.stop());
  const [server] = halo.servers as [HaloServer];
  const reported = async (): Promise<[status: number, metric: number]> => {
    const { json } = await server.admin('GET', '/v1/status');
    const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    const metric = /^halo_chain_lag_records (\d+)$/m.exec(metrics)?.[1];
    return [json.chain_lag_records, Number(metric)];
  };
  const isReported = (count: number) => async (): Promise<boolean> =>
    (await reported()).every((value) => value === count);
  await eventually(isReported(0), REPORTED_WITHIN_MS, 'no backlog');
  const release = await holdDrains(t, halo.database.url);
  for (const id of ['a', 'b', 'c']) {
    const { status } = await server.admin('PUT', `/api/v1/kill-list/agent/${id}`, { reason: 'no' });
    t.equal(status, 200);
  }
  await eventually(isReported(3), REPORTED_WITHIN_MS, 'a backlog of 3');
  await release();
  await eventually(isReported(0), REPORTED_WITHIN_MS, 'no backlog');
});
