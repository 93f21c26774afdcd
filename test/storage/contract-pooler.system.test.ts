/** The storage contract behind a pooler in transaction mode. */
import t from 'tap';
import { reportMissing } from '../fixtures/installed.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { hasPgbouncer, startPgbouncer } from '../fixtures/postgres/pgbouncer.js';
import { registerStorageContract } from './contract.js';
import { contractBackend } from './fixtures/postgres-contract.js';

if (hasPgbouncer()) {
  const cluster = await startCluster();
  const pooler = await startPgbouncer(cluster.server, ['halo_serving']);
  t.teardown(async () => {
    await pooler.stop();
    await cluster.stop();
  });
  t.jobs = 4;
  const urlOf = ({ url }: { url: string }): string => pooler.urlOf(url);
  registerStorageContract(contractBackend('pooler', cluster, { urlOf, pooled: true }));
} else {
  reportMissing(t, 'pgbouncer');
}
