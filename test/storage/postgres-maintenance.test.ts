/** A store and its probe during planned work on the database. */
import t, { type Test } from 'tap';
import { delay, systemClock } from '#runtime/time/clock.js';
import { CurrentServer } from '#storage/postgres/connection/current-server.js';
import { PostgresProbe } from '#storage/postgres/connection/probe.js';
import { BLOCKER_AGE_MIN, DEAD_ROWS_MIN } from '#storage/postgres/vacuum-blocker.js';
import { matches } from '../fixtures/match.js';
import { EVERY_TIMER, PATIENT_STORE, patientClock } from '../fixtures/patience.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { holdLocks } from '../fixtures/postgres/held-locks.js';
import { codeOf, openStore, until } from '../fixtures/postgres/stores.js';

// Each test has its own server, and most of the time it waits.
t.jobs = 3;

const END_SESSIONS = `SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity
  WHERE usename = 'halo_serving' AND application_name = 'halos'`;

/** Longer than the upkeep's period, so a timer of this length fires after its next run. */
const AFTER_UPKEEP_MS = 600;

/** The system clock, whose monotonic time a test can advance. */
function skippingClock() {
  let skippedMs = 0;
  return {
    ...systemClock,
    monotonicMs: () => systemClock.monotonicMs() + skippedMs,
    /** Resolves once the upkeep has run at the new time. */
    skip: (ms: number): Promise<void> => {
      skippedMs += ms;
      return delay(systemClock, AFTER_UPKEEP_MS);
    },
  };
}

async function open(t: Test) {
  const cluster = await startCluster({
    auth: 'scram',
    settings: ['max_prepared_transactions = 1'],
  });
  t.teardown(() => cluster.stop());
  const database = await cluster.database();
  const currentServer = new CurrentServer().memory;
  const probe = new PostgresProbe({
    url: `${database.url}?application_name=probe`,
    replica: 'one',
    clock: patientClock(EVERY_TIMER),
    keptForMs: 0,
    timeoutFactor: 10,
    currentServer,
  });
  await probe.ping();
  const clock = skippingClock();
  const store = openStore(t, database.url, { ...PATIENT_STORE, currentServer, clock });
  const connected = () => until('both connections', () => store.facts()['dbOpenConnections'] === 2);
  await connected();
  const write = () => codeOf(() => store.count([{ key: 'k', delta: 1, ttlMs: null }]));
  return { server: cluster.server, database, probe, store, clock, write, connected };
}

for (const [what, change, undo] of [
  ['the password has changed', "PASSWORD 'next'", "PASSWORD 'of-a-test'"],
  ['no slot is free', 'CONNECTION LIMIT 1', 'CONNECTION LIMIT -1'],
]) {
  t.test(`while ${what}, writes share a connection, and its loss is reported`, async (t) => {
    const { server, probe, store, write, connected } = await open(t);
    await server.sql(`ALTER ROLE halo_serving ${change}`);
    const burst = async () => new Set(await Promise.all(Array.from({ length: 20 }, write)));
    t.strictSame(await burst(), new Set([undefined]), 'before the probe has noticed');
    await probe.ping();
    t.strictSame(await burst(), new Set([undefined]), 'and after');
    t.equal(store.facts()['dbMissingConnections'], 0);

    await server.sql(END_SESSIONS);
    await until('both are missing', () => store.facts()['dbMissingConnections'] === 2);
    t.equal(await write(), 'store_unavailable');
    await server.sql(`ALTER ROLE halo_serving ${undo}`);
    await connected();
    t.equal(store.facts()['dbMissingConnections'], 0, 'it recovers without traffic');
  });
}

for (const [what, change, idleMs, kept] of [
  ['logins work', 'CONNECTION LIMIT -1', 60_000, 2],
  ['no slot is free', 'CONNECTION LIMIT 5', 5_000, 2],
  ['the password has changed', "PASSWORD 'next'", 3_600_000, 4],
] as const) {
  t.test(`while ${what}, an idle thread keeps ${kept} of 4 connections`, async (t) => {
    const { server, database, probe, store, clock, write } = await open(t);
    const count = () => store.facts()['dbOpenConnections'];
    await until('a full pool', async () => {
      await Promise.all(Array.from({ length: 6 }, write));
      return count() === 4;
    });
    await server.sql(`ALTER ROLE halo_serving ${change}`);
    await probe.ping();
    const errors = store.facts()['dbErrors'];
    await clock.skip(idleMs);
    t.equal(count(), kept);
    t.equal(store.facts()['dbErrors'], errors, 'closing a connection is not an error');
    if (kept === 4) {
      const release = await holdLocks(t, database.ownerUrl, 'LOCK TABLE halo_replicas');
      t.equal(await codeOf(() => probe.ping()), 'store_unavailable');
      await clock.skip(idleMs);
      t.equal(count(), kept, 'also after a failed ping');
      await release();
      await server.sql("ALTER ROLE halo_serving PASSWORD 'of-a-test'");
    }
    await until('a login works', () => probe.ping().then(() => probe.loginError === undefined));
    await clock.skip(0);
    t.equal(count(), 2, 'the reader and the writer remain');
    t.equal(await write(), undefined);
  });
}

t.test('connections that opened during a write freeze fail no write after it', async (t) => {
  const { server, database, probe, store, write } = await open(t);
  await server.sql(`ALTER DATABASE ${database.name} SET default_transaction_read_only = on`);
  t.equal(await codeOf(() => probe.ping()), 'store_unavailable');
  await server.sql(END_SESSIONS);
  await until('they are gone', () => store.facts()['dbOpenConnections'] === 0);
  t.equal(await write(), 'store_unavailable');
  await Promise.all(['a', 'b', 'c'].map((key) => store.counters([key])));
  await server.sql(`ALTER DATABASE ${database.name} RESET default_transaction_read_only`);
  await probe.ping();
  t.equal(await write(), undefined);
  t.strictSame(await store.counters(['k']), new Map([['k', 1]]));
});

t.test('a smart shutdown does not wait for idle connections', async (t) => {
  const { server, probe, write } = await open(t);
  let hasStopped = false;
  void server.halt('smart').then(() => {
    hasStopped = true;
  });
  await until('the server stops', () => codeOf(() => probe.ping()).then(() => hasStopped));
  await server.start();
  t.equal(await write(), undefined, 'writes resume even before the next ping');
});

t.test('another role’s old transaction is reported once dead rows pile up', async (t) => {
  const { database, store } = await open(t);
  const release = await holdLocks(t, database.ownerUrl, 'SELECT pg_current_xact_id()');
  await database.sql("BEGIN; SELECT pg_current_xact_id(); PREPARE TRANSACTION 'forgotten'");
  await database.sql(`DO $$ BEGIN
    FOR n IN 1..${BLOCKER_AGE_MIN} LOOP PERFORM pg_current_xact_id(); COMMIT; END LOOP; END $$`);
  t.equal(await store.vacuumBlocker(), undefined, 'age alone does no harm');
  await database.sql(`INSERT INTO halo_documents (kind, id, version, body)
    SELECT 'k', n, 1, '' FROM generate_series(1, ${DEAD_ROWS_MIN}) n`);
  await database.sql('DELETE FROM halo_documents');
  await until('the statistics arrive', () => store.vacuumBlocker());
  matches(t, await store.vacuumBlocker(), { kind: 'session', id: /^\d+$/, role: 'halo_owner' });
  await release();
  await until('the next oldest', async () => (await store.vacuumBlocker())?.kind === 'prepared');
  matches(t, await store.vacuumBlocker(), { id: 'forgotten' });
  await database.sql("ROLLBACK PREPARED 'forgotten'");
  await until('it has ended', async () => (await store.vacuumBlocker()) === undefined);
});
