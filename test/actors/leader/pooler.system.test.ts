/** Leader election behind a transaction pooler, where LISTEN/NOTIFY is not available. */
import t from 'tap';
import { requireInstalled } from '../../fixtures/installed.js';
import { hasPgbouncer, startPgbouncer } from '../../fixtures/postgres/pgbouncer.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { awaitLeader, idOf, TTL } from './fixtures/leases.js';

t.test('goauthentik/authentik#23876: failover works behind a transaction pooler', async (t) => {
  if (!requireInstalled(t, 'pgbouncer', hasPgbouncer())) return;
  const halo = await startHaloCluster(0);
  t.teardown(() => halo.stop());
  const pooler = await startPgbouncer(halo.cluster.server, ['halo_serving'], 16);
  t.teardown(() => pooler.stop());
  const url = pooler.urlOf(halo.database.url);
  const a = await halo.add([...TTL, '--database-pooled'], url);
  const b = await halo.add([...TTL, '--database-pooled'], url);
  const held = await awaitLeader(a);
  const isA = held.holder.startsWith(`${await idOf(a)}.`);
  const [leader, other] = isA ? [a, b] : [b, a];
  await leader.stop('SIGKILL');
  const next = await awaitLeader(other, held.holder);
  t.ok(next.token > held.token);
});
