/** The storage contract on the older of the two tested PostgreSQL releases. */
import t from 'tap';
import { reportMissing } from '../fixtures/installed.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { hasPostgres } from '../fixtures/postgres/installations.js';
import { registerStorageContract } from './contract.js';
import { contractBackend } from './fixtures/postgres-contract.js';

if (hasPostgres(15)) {
  const cluster = await startCluster({ version: 15 });
  t.teardown(() => cluster.stop());
  t.jobs = 4;
  registerStorageContract(contractBackend('postgres 15', cluster));
} else {
  reportMissing(t, 'PostgreSQL 15');
}
