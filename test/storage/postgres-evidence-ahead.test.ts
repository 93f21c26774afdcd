/** The next batch is linked while one is committed, and used only if nothing has changed. */
import t, { type Test } from 'tap';
import type { ChainLinker } from '#storage/evidence-store.js';
import type { PostgresStore } from '#storage/postgres/postgres-store.js';
import { type EvidenceDatabase, openEvidence } from '../fixtures/audit/database.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { openDatabases } from '../fixtures/postgres/database.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

const LIMIT = 3;
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h', 'i'];

interface Draining extends EvidenceDatabase {
  /** A store that has drained the first batch and linked the next in advance. */
  readonly ahead: PostgresStore;
  /** The event names of each batch that its linker has received. */
  readonly linked: string[];
}

/** Queues three batches of events, and chains the first. */
async function open(t: Test): Promise<Draining> {
  const one = openEvidence(t, await cluster.database());
  const linked: string[] = [];
  const { linker } = one.parts.store;
  const counting: ChainLinker = {
    link: (tail, events) => {
      const names = events.map(({ text }) => (JSON.parse(text) as { data: { what: string } }).data);
      linked.push(names.map(({ what }) => what).join(''));
      return linker.link(tail, events);
    },
    state: (tail, statement) => linker.state(tail, statement),
  };
  const ahead = one.another({ linker: counting });
  await one.record(...NAMES.slice(0, 5));
  await one.record(...NAMES.slice(5));
  matches(t, await ahead.evidence.drain(LIMIT), { events: LIMIT });
  t.strictSame(linked, ['abc', 'def'], 'the next batch is linked while the first is written');
  return { ...one, ahead, linked };
}

async function assertChained(
  t: Test,
  one: EvidenceDatabase,
  names: readonly string[],
): Promise<void> {
  t.strictSame(await one.chained(), names);
  matches(t, await one.verified(), { status: 'verified', pending: 0 });
}

t.test('a batch linked in advance is not linked again', async (t) => {
  const one = await open(t);
  while ((await one.ahead.evidence.pending()) > 0) await one.ahead.evidence.drain(LIMIT);
  t.strictSame(one.linked, ['abc', 'def', 'ghi'], 'each batch once');
  await assertChained(t, one, NAMES);
});

t.test('events that another replica has chained meanwhile are not chained again', async (t) => {
  const one = await open(t);
  await one.store.evidence.drain(LIMIT - 1);
  await one.ahead.evidence.drain(LIMIT);
  t.equal(one.linked[2], 'fgh', 'a different batch');
  await one.settle(one.ahead);
  await assertChained(t, one, NAMES);
});

t.test('the next batch follows a statement that was appended in between', async (t) => {
  const one = await open(t);
  await one.store.evidence.append({ kind: 'checkpoint' });
  await one.ahead.evidence.drain(LIMIT);
  t.strictSame(one.linked.slice(2, 3), ['def'], 'the same batch is linked to another head');
  await one.settle(one.ahead);
  await assertChained(t, one, NAMES);
});

t.test('a change to a row after it was linked in advance is detected', async (t) => {
  const one = await open(t);
  const { database, ahead } = one;
  await database.sql('CREATE TABLE kept AS TABLE halo_evidence_outbox');
  const changes = {
    evidence_forged: `UPDATE halo_evidence_outbox SET record = replace(record, '"e"', '"x"')`,
    evidence_missing: 'DELETE FROM halo_evidence_outbox WHERE writer_count = 5',
  };
  for (const [code, sql] of Object.entries(changes)) {
    await database.sql(sql);
    await rejectsWith(t, ahead.evidence.drain(LIMIT), { code, message: /^outbox row \d+: / });
    await database.sql(`
      DELETE FROM halo_evidence_outbox;
      INSERT INTO halo_evidence_outbox OVERRIDING SYSTEM VALUE TABLE kept`);
  }
  await one.settle(ahead);
  await assertChained(t, one, NAMES);
});

t.test('a row that cannot be chained is reported only when its batch is due', async (t) => {
  const one = openEvidence(t, await cluster.database());
  await one.record(...NAMES);
  await one.database.sql(
    `UPDATE halo_evidence_outbox SET mac = repeat('0', 64) WHERE writer_count = 5`,
  );
  matches(t, await one.store.evidence.drain(LIMIT), { events: LIMIT });
  for (const _ of NAMES) {
    await rejectsWith(t, one.store.evidence.drain(LIMIT), { code: 'evidence_forged' });
  }
  t.strictSame(await one.chained(), NAMES.slice(0, LIMIT));
});
