/** The audit chainer on PostgreSQL: draining the outbox, checkpoints and failures. */
import { writeFileSync } from 'node:fs';
import t from 'tap';
import { evidenceFamilies } from '#actors/audit-chain/metrics.js';
import { settle } from '#actors/audit-chain/writing/settle.js';
import { KIND_CHECKPOINT, KIND_GENESIS, KIND_RESTORE_ACCEPTED } from '#audit/format/format.js';
import { ChainVerifier } from '#audit/verifier/chain-verifier.js';
import { firstBadSignature } from '#audit/verifier/signatures.js';
import { seededRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { checkpointFile } from '#storage/file/chain/checkpoint-file.js';
import type { PostgresStore } from '#storage/postgres/postgres-store.js';
import type { PublishedCheckpoints } from '#storage/published-checkpoints.js';
import type { Store } from '#storage/store.js';
import { recordIn } from '../../fixtures/audit/database.js';
import { containing, matches } from '../../fixtures/match.js';
import { copyTables } from '../../fixtures/postgres/backup.js';
import { openDatabases } from '../../fixtures/postgres/database.js';
import { holdDrains } from '../../fixtures/postgres/drain-lock.js';
import { codeOf, openPatientStore, until } from '../../fixtures/postgres/stores.js';
import {
  type ChainingReplica,
  evidenceParts,
  newSigningKeyPem,
  openChainer,
} from '../../fixtures/replicas/chaining-replica.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());
let seed = 1;

async function replica(
  test: { teardown(work: () => unknown): void },
  url: string,
  pem: string,
  options: {
    published?: PublishedCheckpoints;
    waits?: boolean;
    id?: string;
    clock?: Clock;
  } = {},
): Promise<ChainingReplica & { store: PostgresStore }> {
  const { clock = systemClock } = options;
  seed += 1;
  const random = seededRandom(seed + Date.now());
  const parts = evidenceParts(pem, clock, random);
  const store = openPatientStore(test, url, { evidence: parts.store });
  return { ...(await openChainer(test, { store, parts, clock, random, ...options })), store };
}

async function kinds(store: Store): Promise<string[]> {
  const records = await store.evidence.page(-1, 10_000);
  return records.map(({ text }) => (JSON.parse(text) as { kind: string }).kind);
}

/** The whole chain, verified by the independent verifier, each signature included. */
async function verified(store: Store): Promise<string> {
  const verifier = new ChainVerifier({});
  for (const { text, seq } of await store.evidence.page(-1, 100_000)) {
    const step = verifier.accept(text);
    if (step === undefined) continue;
    if ('status' in step) return `${step.seq} ${step.check}`;
    const claims = Buffer.from(step.hash + step.signature, 'hex');
    const isBad = firstBadSignature({ publicKey: step.publicKey, claims, count: 1 }) !== -1;
    if (isBad) return `${seq} signature`;
  }
  return verifier.finish({ isTorn: false, endsAtHead: true }).status;
}

/** Half of the chainer's tick period. Without a wake-up, an event waits for the next tick. */
const WOKEN_WITHIN_MS = 1_000;
/** Longer timers never fire, so only the wake-up can chain an event. */
const WITHOUT_TICKS: Clock = {
  ...systemClock,
  schedule: (callback, delayMs) =>
    delayMs < WOKEN_WITHIN_MS
      ? systemClock.schedule(callback, delayMs)
      : { cancel: () => undefined },
};

/** Concurrent commits. More could exceed the timeout for acquiring a connection. */
const CONCURRENCY = 50;

/** Records events round-robin across the replicas and returns their refs. */
async function recordMany(replicas: readonly ChainingReplica[], count: number): Promise<string[]> {
  const refs: string[] = [];
  while (refs.length < count) {
    const some = Array.from({ length: Math.min(CONCURRENCY, count - refs.length) }, (_, n) =>
      replicas[n % replicas.length]!.record('test.number'),
    );
    refs.push(...(await Promise.all(some)));
  }
  return refs;
}

t.test('an enqueued event is chained promptly, after the genesis and start records', async (t) => {
  const database = await cluster.database();
  const one = await replica(t, database.url, newSigningKeyPem(), { clock: WITHOUT_TICKS });
  const ref = await one.record('test.happened');
  const waiting = await one.audit.find({ ref });
  t.not(waiting, undefined, 'resolves immediately');
  const untilChained = (name: string): Promise<void> =>
    until('it is chained', async () => (await one.audit.find({ ref: name }))?.pending === false);
  await untilChained(ref);
  t.strictSame(await kinds(one.store), [KIND_GENESIS, 'server.started', 'test.happened']);
  t.equal(await verified(one.store), 'verified');
  const found = await one.audit.find({ seq: 2 });
  t.equal(found?.pending === false && found.record.ref, ref, 'also found by seq');
  t.equal(await one.audit.find({ seq: 3 }), null);
  t.equal(await one.audit.find({ ref: 'ev_00000000-0000-7000-8000-000000000000' }), null);
  const next = await one.record('test.happened');
  await t.resolves(untilChained(next), 'chained by the wake, without a tick');
});

t.test('two replicas chain each event once, and an orderly stop is the last record', async (t) => {
  const database = await cluster.database();
  const pem = newSigningKeyPem();
  const one = await replica(t, database.url, pem, { id: 'one' });
  const two = await replica(t, database.url, pem, { id: 'two' });
  const refs = await recordMany([one, two], 300);
  await two.host.close();
  await until('all are chained', async () => (await one.store.evidence.pending()) === 0);
  const records = await one.store.evidence.page(-1, 1_000);
  t.equal(new Set(records.map(({ ref }) => ref)).size, records.length);
  for (const ref of refs) t.ok(records.some((record) => record.ref === ref));
  t.equal((await kinds(one.store)).filter((kind) => kind === 'server.stopped').length, 1);
  t.equal(await verified(one.store), 'verified');
});

t.test('a command chains its own events, even while a server is draining', async (t) => {
  const database = await cluster.database();
  const pem = newSigningKeyPem();
  const server = await replica(t, database.url, pem, { id: 'server' });
  const parts = evidenceParts(pem, systemClock, seededRandom(Date.now()));
  const store = openPatientStore(t, database.url, { evidence: parts.store });
  const record = async (): Promise<string[]> => {
    const by = { type: 'test', id: 'command' };
    const atMs = systemClock.wallMs();
    return recordIn(store, [parts.recorder.event({ kind: 'test.command', by, atMs, data: {} })]);
  };
  for (let round = 0; round < 20; round += 1) {
    const refs = await record();
    void server.record('test.server');
    t.ok(await settle(store.evidence, refs, systemClock));
    t.equal((await store.evidence.find(refs[0] ?? ''))?.pending, false);
  }
  const release = await holdDrains(t, database.url);
  const { evidence } = store;
  const drain = async (limit: number): ReturnType<typeof evidence.drain> => {
    const result = await evidence.drain(limit);
    if (result.kind === 'busy') await release();
    return result;
  };
  t.ok(await settle({ ...evidence, drain }, await record(), systemClock), 'it retries');
  await until('all are chained', async () => (await store.evidence.pending()) === 0);
  t.equal(await verified(store), 'verified');
});

t.test('no transaction chains more than a hundred events', async (t) => {
  const database = await cluster.database();
  const one = await replica(t, database.url, newSigningKeyPem());
  const release = await holdDrains(t, database.url);
  await recordMany([one], 250);
  await release();
  await until('all are chained', async () => (await one.store.evidence.pending()) === 0);
  const sizes = await database.sql(`
    SELECT count(*)::int AS events FROM halo_audit WHERE record NOT LIKE '%"kind":"chain.%'
    GROUP BY xmin::text ORDER BY 1 DESC`);
  t.equal(sizes[0]?.['events'], 100);
});

t.test('a dead replica’s pending events are chained by another within seconds', async (t) => {
  const database = await cluster.database();
  const pem = newSigningKeyPem();
  const survivor = await replica(t, database.url, pem, { id: 'heir' });
  const parts = evidenceParts(pem, systemClock, seededRandom(Date.now()));
  const store = openPatientStore(t, database.url, { evidence: parts.store });
  await until('the outbox is empty', async () => (await store.evidence.pending()) === 0);
  const release = await holdDrains(t, database.url);
  const by = { type: 'test', id: 'dying' };
  const atMs = systemClock.wallMs();
  const event = parts.recorder.event({ kind: 'test.last', by, atMs, data: {} });
  await recordIn(store, [event]);
  await store.close();
  await release();
  const isChained = async () => (await survivor.audit.find(event))?.pending === false;
  await until('its last event is chained', isChained, 10_000);
});

t.test('an unchainable event is reported with its row, and the backlog grows', async (t) => {
  const database = await cluster.database();
  const one = await replica(t, database.url, newSigningKeyPem());
  await until('all are chained', async () => (await one.store.evidence.pending()) === 0);
  const ref = 'ev_00000000-0000-7000-8000-000000000000';
  await recordIn(one.store, [{ ref, text: 'not an event' }]);
  const [row] = await database.sql('SELECT id FROM halo_evidence_outbox');
  const message = `evidence_unreadable: outbox row ${row?.['id']}: `;
  const metric = (wanted: string): unknown => {
    const family = evidenceFamilies(one.host.snapshots()).find(({ name }) => name === wanted);
    return family !== undefined && 'samples' in family ? family.samples[0]?.value : undefined;
  };
  for (const waiting of [4, 7]) {
    await recordMany([one], 3);
    await until(`${waiting} wait`, () => metric('halo_chain_lag_records') === waiting);
    t.ok(String(one.facts()['stopped']).startsWith(message), String(one.facts()['stopped']));
    t.equal(metric('halo_chain_stopped'), 1);
  }
  t.equal((await one.audit.find({ ref }))?.pending, true, 'it is never dropped');
});

t.test('the backlog becomes unknown only after its query fails', async (t) => {
  const { url } = await cluster.database();
  const one = await replica(t, url, newSigningKeyPem());
  const evidence = one.store.evidence as { pending(): Promise<number> };
  let fail: (error: Error) => void = () => undefined;
  const isCalled = new Promise<void>((call) => {
    evidence.pending = () => {
      call();
      return new Promise((_, reject) => {
        fail = reject;
      });
    };
  });
  await recordMany([one], 1);
  await isCalled;
  t.type(one.facts()['lagRecords'], 'number', 'during the next query');
  fail(new Error('the store is away'));
  await until('it is unknown', async () => one.facts()['lagRecords'] === null);
});

t.test('an idle chainer notices another’s event, and the loss of the newest record', async (t) => {
  const { url, sql } = await cluster.database();
  const pem = newSigningKeyPem();
  const schedule: Clock['schedule'] = (callback, ms) => systemClock.schedule(callback, ms / 20);
  const one = await replica(t, url, pem, { clock: { ...systemClock, schedule } });
  const { evidence } = one.store;
  const { drain, idleMark } = evidence;
  let ticksWithoutDrain = 0;
  evidence.idleMark = () => {
    ticksWithoutDrain += 1;
    return idleMark!();
  };
  evidence.drain = (limit) => {
    ticksWithoutDrain = 0;
    return drain(limit);
  };
  await until('it is idle', () => ticksWithoutDrain > 2);
  const parts = evidenceParts(pem, systemClock, seededRandom(0));
  const by = { type: 'test', id: 'other' };
  const event = parts.recorder.event({ kind: 'test.other', by, atMs: Date.now(), data: {} });
  await recordIn(openPatientStore(t, url, { evidence: parts.store }), [event]);
  await until('it is chained', async () => (await evidence.pending()) === 0);
  await until('it is idle again', () => ticksWithoutDrain > 2);
  await sql(`DELETE FROM halo_audit WHERE ref = '${event.ref}'`);
  await until('it has stopped', () => Boolean(one.facts()['stopped']));
  t.match(one.facts()['stopped'], /^damaged/);
});

t.test('checkpoints are written every thousand records, and on demand', async (t) => {
  const database = await cluster.database();
  const one = await replica(t, database.url, newSigningKeyPem());
  await recordMany([one], 1_100);
  const state = (): Promise<number> =>
    kinds(one.store).then((all) => all.filter((kind) => kind === KIND_CHECKPOINT).length);
  await until('a checkpoint is written', async () => (await state()) === 1);
  const record = await one.audit.checkpoint({ by: { type: 'admin', id: 'ada' } });
  t.equal(await state(), 2);
  t.equal((await one.published.read()).at(-1)?.seq, record.seq, 'the checkpoint is published');
  t.equal(await verified(one.store), 'verified');
});

t.test(
  'a chain behind its published checkpoint is not extended until it is accepted',
  async (t) => {
    const database = await cluster.database();
    const pem = newSigningKeyPem();
    const path = `${t.testdir()}/published.json`;
    const first = await replica(t, database.url, pem, { published: checkpointFile(path) });
    await Promise.all(Array.from({ length: 10 }, () => first.record('test.number')));
    await until('all are chained', async () => (await first.store.evidence.pending()) === 0);
    const { seq } = await first.audit.checkpoint({ by: { type: 'admin', id: 'ada' } });
    await first.host.close();
    const hashOf5 = (await first.store.evidence.page(4, 1))[0]?.hash;
    await database.sql('DELETE FROM halo_audit WHERE seq > 5');
    await database.sql('DELETE FROM halo_evidence_outbox');
    await database.sql(`UPDATE halo_audit_head SET seq = 5, hash = '${hashOf5}'`);
    const again = await replica(t, database.url, pem, { published: checkpointFile(path) });
    await until('the error is reported', () =>
      String(again.facts()['stopped']).startsWith('chain_rewound'),
    );
    const ref = await again.record('test.later');
    t.equal(
      await codeOf(() => again.audit.checkpoint({ by: { type: 'admin', id: 'a' } })),
      'chain_rewound',
    );
    t.equal((await again.store.evidence.head()).seq, 5, 'nothing was chained');
    t.equal((await again.audit.find({ ref }))?.pending, true, 'the event is durable');
    await again.audit.acceptRestore({ by: { type: 'admin', id: 'ada' } });
    await until(
      'chaining resumes',
      async () => (await again.audit.find({ ref }))?.pending === false,
    );
    const [accepted] = await again.store.evidence.page(5, 1);
    const { kind, data } = JSON.parse(accepted?.text ?? '{}') as {
      kind: string;
      data: { lost_from: number; lost_to: number };
    };
    t.equal(kind, KIND_RESTORE_ACCEPTED);
    matches(t, data, { lost_from: 6, lost_to: seq }, 'only the lost range is reported');
    t.equal(
      await codeOf(() => again.audit.acceptRestore({ by: { type: 'admin', id: 'ada' } })),
      'chain_not_rewound',
    );
  },
);

t.test('databases that share a key and a checkpoint file track separate chains', async (t) => {
  const pem = newSigningKeyPem();
  const path = `${t.testdir()}/published.json`;
  const by = { type: 'admin', id: 'ada' };
  const shared = { published: checkpointFile(path) };
  const one = await replica(t, (await cluster.database()).url, pem, shared);
  await Promise.all(Array.from({ length: 10 }, () => one.record('test.number')));
  await until('all are chained', async () => (await one.store.evidence.pending()) === 0);
  const { seq, hash } = await one.audit.checkpoint({ by });
  // The format of releases that supported only one chain per file.
  writeFileSync(path, JSON.stringify({ checkpoints: [{ seq, hash }] }));
  await one.audit.checkpoint({ by });
  const database = await cluster.database();
  const other = await replica(t, database.url, pem, shared);
  const own = await other.audit.checkpoint({ by });
  await one.audit.checkpoint({ by });
  t.equal(await codeOf(() => other.audit.acceptRestore({ by })), 'chain_not_rewound');

  await other.host.close();
  await database.sql(`UPDATE halo_audit_head SET (seq, hash) =
    (SELECT seq, hash FROM halo_audit WHERE seq = 0)`);
  await database.sql('DELETE FROM halo_audit WHERE seq > 0');
  const again = await replica(t, database.url, pem, shared);
  const stopped = () => String(again.facts()['stopped']);
  await until('a lost one is noticed', () => stopped().startsWith('chain_rewound'));
  matches(t, stopped(), containing(`published checkpoint ${own.seq} `));
  await again.audit.acceptRestore({ by });
  await again.audit.checkpoint({ by });
  await one.audit.checkpoint({ by });
});

t.test('each running replica records a restore, and the chain continues', async (t) => {
  const database = await cluster.database();
  const pem = newSigningKeyPem();
  const one = await replica(t, database.url, pem, { id: 'one' });
  const two = await replica(t, database.url, pem, { id: 'two' });
  const restore = await copyTables(database);
  await recordMany([one, two], 20);
  await until('all are chained', async () => (await one.store.evidence.pending()) === 0);
  const { epoch: before } = await one.store.position();
  await restore();
  await until('it can be recorded again', () =>
    one.record('test.later').then(
      () => true,
      () => false,
    ),
  );
  const restores = async () =>
    (await one.store.evidence.page(-1, 1_000))
      .map(({ text }) => JSON.parse(text) as { kind: string; data: Record<string, string> })
      .filter(({ kind }) => kind === 'store.restored')
      .map(({ data }) => data);
  await until('both record the restore', async () => (await restores()).length === 2);
  const { epoch } = await two.store.position();
  t.not(epoch, before);
  t.strictSame(
    (await restores()).sort((a, b) => (String(a['replica']) < String(b['replica']) ? -1 : 1)),
    ['one', 'two'].map((id) => ({ before, epoch, replica: id })),
  );
  t.equal(await verified(one.store), 'verified');
});

t.test('after a rotation a replica without the new key neither opens nor enqueues', async (t) => {
  const database = await cluster.database();
  const old = newSigningKeyPem();
  const next = newSigningKeyPem();
  const both = await replica(t, database.url, old + next, { id: 'both' });
  const only = await replica(t, database.url, old, { id: 'only' });
  t.ok(only.allowed());
  await both.audit.rotateKey({ by: { type: 'admin', id: 'ada' } });
  await until('it may not enqueue', () => !only.allowed());
  const late = await replica(t, database.url, old, { id: 'late', waits: false });
  const ref = await both.record('test.later');
  await until('it is chained', async () => (await both.audit.find({ ref }))?.pending === false);
  t.notOk(late.allowed());
  t.equal(
    await codeOf(() => both.audit.rotateKey({ by: { type: 'admin', id: 'a' }, nextKeyId: 'none' })),
    'signing_key_missing',
  );
  const all = await kinds(both.store);
  t.notOk(all.includes('server.stopped'), 'unready is not stopped');
  t.equal(await verified(both.store), 'verified');
});

t.test('reads extend the verified prefix, which resets when a record changes', async (t) => {
  const database = await cluster.database();
  const one = await replica(t, database.url, newSigningKeyPem());
  await recordMany([one], 600);
  await until('all are chained', async () => (await one.store.evidence.pending()) === 0);
  const readPage = () => one.audit.page({ afterSeq: -1, limit: 1 });
  await until('all is verified', async () => {
    const { verifiedUpTo, head } = await readPage();
    return verifiedUpTo === head.seq;
  });
  await database.sql(`
    UPDATE halo_audit SET record = replace(record, 'test.number', 'test.nimber') WHERE seq = 300`);
  t.equal(
    (await readPage()).verifiedUpTo,
    (await readPage()).head.seq,
    'the last hash is the same',
  );
  await database.sql(`
    UPDATE halo_audit SET hash = 'x' || hash WHERE seq = (SELECT max(seq) FROM halo_audit)`);
  await until('it stops before what was changed', async () => {
    const { verifiedUpTo } = await readPage();
    return verifiedUpTo >= 0 && verifiedUpTo < 300;
  });
  await until('a tail is newest first', async () => {
    const { records } = await one.audit.tail({ limit: 5 });
    return records.length === 5 && (records[0]?.seq ?? 0) > (records[4]?.seq ?? 0);
  });
  const some = await one.audit.page({ afterSeq: -1, limit: 3, kind: 'test.number' });
  t.strictSame(
    some.records.map(({ seq }) => seq),
    [2, 3, 4],
  );
  t.equal(some.nextAfterSeq, 4);
});
