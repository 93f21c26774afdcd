/**
 * One replica at a time appends, under a lock that it acquires for each drain. Writers never wait
 * for that lock, and the chain cannot fork even without it.
 */
import t from 'tap';
import { SERVE_OPTIONS } from '#apps/server/options.js';
import { linkerWith, openEvidence } from '../fixtures/audit/database.js';
import { matches } from '../fixtures/match.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { holdDrains } from '../fixtures/postgres/drain-lock.js';
import { codeOf, streamLocks, until } from '../fixtures/postgres/stores.js';
import { openInProcess } from '../fixtures/replicas/file-store-in-process.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

const BUSY = { kind: 'busy' };

t.test('each drain tries the lock again, without caching it or waiting for it', async (t) => {
  const one = openEvidence(t, await cluster.database());
  const replicas = [one.store, one.another()];
  for (const { evidence } of [...replicas, ...replicas]) {
    await one.record('in turn');
    matches(t, await evidence.drain(10), { events: 1 }, 'the previous holder released the lock');
  }
  await one.record('waits');
  const release = await holdDrains(t, one.database.url);
  for (const { evidence } of replicas) t.strictSame(await evidence.drain(10), BUSY);
  t.equal(await streamLocks(one.database, 'waiting'), 0);
  t.equal(await one.store.evidence.pending(), 1);
  await release();
  await until('the lock is released with its connection', async () => {
    const result = await one.store.evidence.drain(10);
    return result.kind === 'drained' && result.events === 1;
  });
  matches(t, await one.verified(), { status: 'verified', pending: 0 });
});

t.test('recording an event never waits for a drain', async (t) => {
  const one = openEvidence(t, await cluster.database());
  await one.record('before');
  const { promise: released, resolve: resume } = Promise.withResolvers<void>();
  const { promise: entered, resolve: enter } = Promise.withResolvers<void>();
  const linker = linkerWith(one.parts.store.linker, () => {
    enter();
    return released;
  });
  const draining = codeOf(() => one.another({ linker }).evidence.drain(10));
  await entered;
  await one.record('meanwhile');
  t.strictSame(await one.store.evidence.drain(10), BUSY, 'lock and head are still held');
  resume();
  await draining;
  await one.settle();
  t.strictSame(await one.chained(), ['before', 'meanwhile']);
});

t.test('a writer that bypasses the lock cannot fork the chain', async (t) => {
  const one = openEvidence(t, await cluster.database());
  const { database } = one;
  await one.record('a', 'b');
  await one.settle();
  const copy = (columns: string): string => `
    INSERT INTO halo_audit (seq, ref, prev_hash, hash, record)
    SELECT ${columns} FROM halo_audit WHERE seq = 1`;
  const head = (isOne: boolean): string => `
    INSERT INTO halo_audit_head (singleton, seq, hash) VALUES (${isOne}, 1, 'x')`;
  const forks = {
    halo_audit_pkey: copy("seq, 'x', 'x', 'x', record"),
    halo_audit_prev_hash_key: copy("9, 'x', prev_hash, 'x', record"),
    halo_audit_head_pkey: head(true),
    halo_audit_head_singleton_check: head(false),
  };
  for (const [constraint, sql] of Object.entries(forks)) {
    const refused: unknown = await database.sql(sql).catch((error: unknown) => error);
    matches(t, refused, { constraint }, 'not even as the superuser');
  }
  await one.record('c');
  await database.sql(`
    CREATE FUNCTION move() RETURNS trigger LANGUAGE plpgsql AS
      $$ BEGIN UPDATE halo_audit_head SET hash = repeat('a', 64); RETURN NULL; END $$;
    CREATE TRIGGER moves AFTER INSERT ON halo_audit EXECUTE FUNCTION move()`);
  t.equal(
    await codeOf(() => one.store.evidence.drain(10)),
    'write_refused',
    'the head changed since the read',
  );
  await database.sql('DROP TRIGGER moves ON halo_audit');
  await one.settle();
  t.strictSame(await one.chained(), ['a', 'b', 'c']);
  t.equal((await one.verified()).status, 'verified');
});

t.test('only the backend determines how audit events are written', async (t) => {
  const one = openEvidence(t, await cluster.database());
  t.equal(one.store.evidence.mode, 'deferred');
  const files = openInProcess(t.testdir());
  t.teardown(() => files.close());
  t.equal(files.connect().evidence.mode, 'direct');
  const names = SERVE_OPTIONS.map(({ name }) => name);
  t.strictSame(
    names.filter((name) => /chain|evidence|outbox|defer|write/.test(name)),
    [],
  );
});
