/** The storage contract on PostgreSQL, with a role that has only DML privileges. */
import t from 'tap';
import { openDatabases } from '../fixtures/postgres/database.js';
import { registerStorageContract } from './contract.js';
import { contractBackend } from './fixtures/postgres-contract.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

// Most of the time is spent waiting for something to expire, and each test has its own database.
t.jobs = 4;
registerStorageContract(contractBackend('postgres', cluster));
