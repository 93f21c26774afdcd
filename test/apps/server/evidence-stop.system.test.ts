/**
 * When all replicas stop together, no audit event is left in the outbox. This depends on real time,
 * because a stopping replica drains for only two seconds.
 */
import t from 'tap';
import { holdDrains } from '../../fixtures/postgres/drain-lock.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { AnsweredRefs } from './fixtures/answered-refs.js';

const REPLICAS = 3;

t.test('replicas that stop together drain the outbox, whichever holds the lock', async (t) => {
  const halo = await startHaloCluster(REPLICAS);
  t.teardown(() => halo.stop());
  const { database, servers } = halo;
  const release = await holdDrains(t, database.url);
  const answered = new AnsweredRefs(t, halo);
  let turn = 0;
  await answered.ask(
    () => answered.answers >= 150,
    () => ({ server: servers[turn++ % REPLICAS] as HaloServer, amount: 5 }),
  );
  const stopped = Promise.all(servers.map((server) => server.stop('SIGTERM')));
  await eventually(
    async () => {
      const rows = await database.sql(
        "SELECT 1 FROM halo_evidence_outbox WHERE record::json->>'kind' = 'server.stopped'",
      );
      return rows.length === REPLICAS;
    },
    10_000,
    'each replica’s stop event',
  );
  await release();
  t.strictSame(await stopped, [0, 0, 0]);
  t.strictSame(await database.sql('SELECT record FROM halo_evidence_outbox'), []);
  await answered.check();
});
