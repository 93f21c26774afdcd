/**
 * A drain moves events from the outbox to the audit log. It is atomic under any failure, and the
 * next drain appends what is left.
 */
import pg from 'pg';
import t, { type Test } from 'tap';
import { type EvidenceDatabase, linkerWith, openEvidence } from '../fixtures/audit/database.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { matches } from '../fixtures/match.js';
import { openDatabases, startCluster } from '../fixtures/postgres/database.js';
import { codeOf, timed, until } from '../fixtures/postgres/stores.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

/** The server ends a stalled transaction after 2 s. The rest allows for a busy machine. */
const FREE_WITHIN_MS = 5_000;

async function open(t: Test): Promise<EvidenceDatabase> {
  const one = openEvidence(t, await cluster.database());
  await one.record('before');
  await one.settle();
  await one.record('first', 'second');
  await one.record('third');
  return one;
}

/** The contents of all tables that a drain writes. */
async function tables({ database }: EvidenceDatabase): Promise<string> {
  const names = ['halo_audit', 'halo_audit_head', 'halo_evidence_outbox', 'halo_evidence_writers'];
  const rows: unknown[] = [];
  for (const name of names) rows.push(await database.sql(`SELECT * FROM ${name} ORDER BY 1`));
  return JSON.stringify(rows);
}

async function assertChained(t: Test, one: EvidenceDatabase): Promise<void> {
  await until('the rest is drained', () => one.settle().then(() => true));
  t.strictSame(await one.chained(), ['before', 'first', 'second', 'third']);
  matches(t, await one.verified(), { status: 'verified', pending: 0, records: 5 });
}

/** SQL that makes one statement fail, and SQL that undoes it. */
const FAILURES: readonly (readonly [name: string, fail: string, heal: string])[] = [
  ...[
    ['locking the head', 'UPDATE', 'halo_audit_head'],
    ['reading the head', 'SELECT', 'halo_audit_head'],
    ['reading the newest record', 'SELECT', 'halo_audit'],
    ['reading the outbox', 'SELECT', 'halo_evidence_outbox'],
    ['reading the writers', 'SELECT', 'halo_evidence_writers'],
    ['inserting the records', 'INSERT', 'halo_audit'],
    ['deleting from the outbox', 'DELETE', 'halo_evidence_outbox'],
    ['a new writer', 'INSERT', 'halo_evidence_writers'],
    ['a known writer', 'UPDATE', 'halo_evidence_writers'],
  ].map(
    ([name = '', right = '', table = '']) =>
      [
        `${name} (${right})`,
        `REVOKE ${right} ON ${table} FROM halo_serving`,
        `GRANT ${right} ON ${table} TO halo_serving`,
      ] as const,
  ),
  ...['INSERT ON halo_audit', 'UPDATE ON halo_audit_head', 'DELETE ON halo_evidence_outbox'].map(
    (event) =>
      [
        `a trigger of ${event}`,
        `CREATE TRIGGER refuses BEFORE ${event} EXECUTE FUNCTION refuse()`,
        `DROP TRIGGER refuses ${event.slice(event.indexOf('ON'))}`,
      ] as const,
  ),
  [
    'the commit',
    `CREATE CONSTRAINT TRIGGER refuses AFTER INSERT ON halo_audit
       DEFERRABLE INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION refuse()`,
    'DROP TRIGGER refuses ON halo_audit',
  ],
];

t.test('a failure of any statement in a drain changes nothing', async (t) => {
  const one = await open(t);
  await one.database.sql(`
    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS
    $$ BEGIN RAISE EXCEPTION 'refused' USING ERRCODE = 'P0001'; END $$`);
  const before = await tables(one);
  for (const [name, fail, heal] of FAILURES) {
    await one.database.sql(fail);
    t.equal(await codeOf(() => one.store.evidence.drain(10)), 'store_unavailable', name);
    await one.database.sql(heal);
    t.equal(await tables(one), before, `${name}: nothing was written`);
  }
  await assertChained(t, one);
});

t.test('a connection that breaks during a drain loses and duplicates nothing', async (t) => {
  const moments = {
    'before it began': { side: 'request', cutAt: 'BEGIN ', code: 'store_unavailable' },
    'when it had begun': { side: 'response', cutAt: 'BEGIN\0', code: 'store_unavailable' },
    'before the commit': { side: 'request', cutAt: 'COMMIT\0', code: 'outcome_unknown' },
    'after the commit': { side: 'response', cutAt: 'COMMIT\0', code: 'outcome_unknown' },
  };
  for (const [moment, { side, cutAt, code }] of Object.entries(moments)) {
    const one = await open(t);
    const proxy = await TcpProxy.start(cluster.server);
    t.teardown(() => proxy.stop());
    const { evidence } = one.another({ url: proxy.urlOf(one.database.url) });
    await evidence.head();
    const watch = (chunk: Buffer): 'cut' | 'pass' => (chunk.includes(cutAt) ? 'cut' : 'pass');
    if (side === 'request') proxy.watch(watch);
    else proxy.watchResponses(watch);
    t.equal(await codeOf(() => evidence.drain(10)), code, moment);
    const waits = moment === 'after the commit' ? 0 : 3;
    t.equal(await one.store.evidence.pending(), waits, `${moment}: all or none`);
    await assertChained(t, one);
  }
});

t.test('a drain whose backend is terminated leaves its work to the next one', async (t) => {
  const one = await open(t);
  const linker = linkerWith(one.parts.store.linker, async () => {
    t.strictSame(await one.store.evidence.drain(10), { kind: 'busy' }, 'the lock is held');
    await one.database.sql(`
      SELECT pg_terminate_backend(pid) FROM pg_locks
      WHERE locktype = 'advisory' AND database = (SELECT oid FROM pg_database
        WHERE datname = current_database())`);
    await until('the lock is free', async () => {
      const locks = await one.database.sql(`SELECT 1 FROM pg_locks l
        JOIN pg_database d ON d.oid = l.database AND d.datname = current_database()
        WHERE l.locktype = 'advisory'`);
      return locks.length === 0;
    });
  });
  const code = await codeOf(() => one.another({ linker }).evidence.drain(10));
  t.match(code, /^(store_unavailable|outcome_unknown)$/);
  t.equal(await one.store.evidence.pending(), 3, 'nothing was written');
  await assertChained(t, one);
});

t.test('a drain is atomic across a server restart', async (t) => {
  const own = await startCluster();
  t.teardown(() => own.stop());
  for (const mode of ['fast', 'immediate'] as const) {
    const one = openEvidence(t, await own.database());
    await one.record('before');
    await one.settle();
    await one.record('first', 'second');
    await one.record('third');
    const linker = linkerWith(one.parts.store.linker, () => own.server.restart(mode));
    const code = await codeOf(() => one.another({ linker }).evidence.drain(10));
    t.match(code, /^(store_unavailable|outcome_unknown)$/, mode);
    await assertChained(t, one);
  }
});

t.test('a stalled drain blocks others only briefly', async (t) => {
  const one = await open(t);
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  const { promise: entered, resolve: enter } = Promise.withResolvers<void>();
  const linker = linkerWith(one.parts.store.linker, () => {
    enter();
    return released;
  });
  const stopped = codeOf(() => one.another({ linker, timeoutFactor: 1 }).evidence.drain(10));
  await entered;
  t.strictSame(await one.store.evidence.drain(10), { kind: 'busy' });
  const { ms } = await timed(() =>
    until('it was cut off', async () => (await one.store.evidence.drain(10)).kind === 'drained'),
  );
  t.ok(ms < FREE_WITHIN_MS, `${Math.round(ms)} ms`);
  release();
  t.match(await stopped, /^(store_unavailable|outcome_unknown)$/, 'it writes nothing afterwards');
  await assertChained(t, one);
});

t.test('nothing is appended after a missing or mismatched head', async (t) => {
  const one = await open(t);
  await one.database.sql('CREATE SCHEMA kept');
  for (const name of ['halo_audit', 'halo_audit_head']) {
    await one.database.sql(`CREATE TABLE kept.${name} AS TABLE ${name}`);
  }
  const damages = {
    'no head': 'DELETE FROM halo_audit_head',
    'another hash': `UPDATE halo_audit_head SET hash = repeat('a', 64)`,
    'another number': 'UPDATE halo_audit_head SET seq = 0',
    'a number beyond the end': 'UPDATE halo_audit_head SET seq = 7',
    'no newest record': 'DELETE FROM halo_audit WHERE seq = 1',
    'no record 0': 'DELETE FROM halo_audit WHERE seq = 0',
    'an unparsable record': "UPDATE halo_audit SET record = 'none' WHERE seq = 1",
    'a record from another position': `UPDATE halo_audit a SET record = k.record
      FROM kept.halo_audit k WHERE k.seq = 0 AND a.seq = 1`,
  };
  for (const [name, sql] of Object.entries(damages)) {
    await one.database.sql(sql);
    const before = await tables(one);
    t.equal(await codeOf(() => one.store.evidence.drain(10)), 'damaged', name);
    const stating = () => one.store.evidence.append({ kind: 'checkpoint' });
    t.equal(await codeOf(stating), 'damaged', `${name}: a statement`);
    t.equal(await tables(one), before, `${name}: nothing was written`);
    for (const table of ['halo_audit', 'halo_audit_head']) {
      await one.database.sql(`DELETE FROM ${table}; INSERT INTO ${table} TABLE kept.${table}`);
    }
  }
  await assertChained(t, one);
});

/** Queues an event in its own transaction, and returns a function that commits it. */
async function queueLate(t: Test, one: EvidenceDatabase, what: string): Promise<() => unknown> {
  const late = new pg.Client({ connectionString: one.database.url });
  await late.connect();
  t.teardown(() => late.end());
  const { ref, text } = one.event(what);
  const { seal } = one.parts.store;
  const place = { writer: what, count: 1 };
  await late.query('BEGIN');
  await late.query(
    `INSERT INTO halo_evidence_outbox (ref, record, writer, writer_count, mac_key_id, mac)
     VALUES ($1, $2, $3, $4, $5, $6)`,
    [ref, text, place.writer, place.count, seal.keyId, seal.mac(place, text)],
  );
  return () => late.query('COMMIT');
}

t.test('an event that is numbered first but committed last is never skipped', async (t) => {
  const one = openEvidence(t, await cluster.database());
  const commitAfter = await queueLate(t, one, 'after the drain');
  const commitWithin = await queueLate(t, one, 'within the drain');
  await one.record('early');
  const linker = linkerWith(one.parts.store.linker, async () => void (await commitWithin()));
  matches(t, await one.another({ linker }).evidence.drain(10), { events: 1 });
  t.equal(await one.settle(), 1);
  await commitAfter();
  t.equal(await one.settle(), 1);
  t.strictSame(await one.chained(), ['early', 'within the drain', 'after the drain']);
  t.equal((await one.verified()).status, 'verified');
});
