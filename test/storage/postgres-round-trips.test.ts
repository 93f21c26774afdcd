/** Optimistic commits and catch-ups with documents take one round trip, and lose no guarantee. */
import pg from 'pg';
import t, { type Test } from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import {
  documentName,
  type Locked,
  type Position,
  type RowKey,
  type Store,
} from '#storage/store.js';
import { openEvidence } from '../fixtures/audit/database.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { matches } from '../fixtures/match.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf, keyed, until } from '../fixtures/postgres/stores.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

/** A store behind a proxy that counts round trips, warmed up with one commit. */
async function setUp(t: Test, pooled = false) {
  const evidence = openEvidence(t, await cluster.database());
  const proxy = await TcpProxy.start(cluster.server);
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + site.skewMs };
  const site = { evidence, proxy, skewMs: 0, trips: 0, seen: [] as Locked[] };
  const store = evidence.another({ url: proxy.urlOf(evidence.database.url), pooled, clock });
  t.teardown(() => proxy.stop());
  let position: Position = await store.replay(['kills'], () => undefined);
  const record = async (what: string): Promise<void> => {
    site.trips = 0;
    site.seen = [];
    const unit = { streams: [], position, isOptimistic: true };
    ({ position } = await store.commit(unit, (locked) => {
      site.seen.push(locked);
      return { evidence: [evidence.event(`${what} after ${locked.records.length}`)] };
    }));
  };
  const kill = async (): Promise<unknown> =>
    evidence.store.commit(
      { streams: ['kills'], position: await evidence.store.replay(['kills'], () => undefined) },
      () => ({ appends: [keyed('kills', 'agent')] }),
    );
  await record('first');
  proxy.watch(() => {
    site.trips += 1;
    return 'pass';
  });
  const chained = async (): Promise<string[]> => {
    await evidence.settle();
    t.equal((await evidence.verified()).finding, undefined);
    return (await evidence.chained()).slice(1);
  };
  return { site, store, record, kill, chained };
}

for (const pooled of [false, true]) {
  t.test(`an audit-only commit takes one round trip (pooled: ${pooled})`, async (t) => {
    const { site, record, chained } = await setUp(t, pooled);
    // A stall of this process correctly forces the normal path, so take the best of many.
    const trips: number[] = [];
    for (let unit = 0; unit < 50; unit += 1) {
      await record('one');
      trips.push(site.trips);
    }
    t.equal(Math.min(...trips), 1);
    t.equal((await chained()).length, 50);
  });

  t.test(`a catch-up brings documents in the same round trip (pooled: ${pooled})`, async (t) => {
    const { site, store, kill } = await setUp(t, pooled);
    const keys = ['a "quoted" \\ {id}', 'expired', 'absent'].map((id) => ({ kind: 'use', id }));
    const position = await store.replay(['kills'], () => undefined);
    await store.commit({ streams: [], position }, () => ({
      documents: [
        { op: 'put', ...keys[0]!, body: '1', expiresAtMs: null },
        { op: 'put', ...keys[1]!, body: '2', expiresAtMs: 1_000 },
      ],
    }));
    await store.catchUp(position);
    await kill();
    site.trips = 0;
    const { documents, records } = await store.catchUp(position, keys);
    t.equal(site.trips, 1);
    matches(t, records, [{ stream: 'kills', key: 'agent' }]);
    t.strictSame(documents, new Map(keys.map((key, at) => [documentName(key), ['1'][at]])));
  });
}

t.test('a commit that was decided on an outdated view is decided again', async (t) => {
  const { record, kill, chained } = await setUp(t);
  await kill();
  await record('decision');
  t.strictSame(await chained(), ['decision after 1'], 'only the decision that saw the kill counts');
});

for (const skewMs of [60_000, -60_000]) {
  t.test(`a commit decided ${skewMs} ms off the storage clock is decided again`, async (t) => {
    const { site, record, chained } = await setUp(t);
    site.skewMs = skewMs;
    await record('decision');
    t.equal(site.seen.length, 2);
    t.equal((await chained()).length, 1);
  });
}

t.test('an optimistic commit from another history writes nothing', async (t) => {
  const { site, record, chained } = await setUp(t);
  await site.evidence.database.sql("UPDATE halo_store SET epoch = '0123456789abcdef'");
  t.equal(await codeOf(() => record('decision')), 'history_changed');
  t.strictSame(await chained(), []);
});

t.test('a lost response to an optimistic commit is an unknown outcome', async (t) => {
  const { site, record, chained } = await setUp(t);
  site.proxy.watchResponses(() => 'cut');
  t.equal(await codeOf(() => record('lost')), 'outcome_unknown');
  site.proxy.heal();
  await record('next');
  t.equal((await chained()).at(-1), 'next after 0', 'and the chain continues');
});

t.test('a rejected optimistic commit leaves no gap in its writer’s events', async (t) => {
  const { site, record, chained } = await setUp(t);
  const { sql } = site.evidence.database;
  await sql("ALTER TABLE halo_evidence_outbox ADD CHECK (record NOT LIKE '%rejected%')");
  t.equal(await codeOf(() => record('rejected')), 'write_refused');
  await record('next');
  t.strictSame(await chained(), ['next after 0']);
});

t.test('identical reads that queue for a connection share a query', async (t) => {
  const { site, store } = await setUp(t);
  const one = { kind: 'note', id: 'one' };
  const other = { kind: 'note', id: 'other' };
  const put = async (body: string): Promise<void> => {
    const unit = { streams: [], position: await store.position(), documents: [one] };
    await store.commit(unit, () => ({
      documents: [{ op: 'put', ...one, body, expiresAtMs: null }],
    }));
  };
  for (const body of ['1', '2']) {
    await put(body);
    site.trips = 0;
    const keys = Array.from({ length: 400 }, (_, at) => (at % 2 === 0 ? one : other));
    const found = await Promise.all(keys.map((key) => store.documents([key])));
    t.strictSame(
      found.map(([document]) => document?.body),
      keys.map((key) => (key === one ? body : undefined)),
    );
    t.ok(site.trips < 40, `${site.trips} round trips, including those of new connections`);
  }
});

t.test('catch-up reads that start together share a statement, but not a result', async (t) => {
  const { site, store, kill } = await setUp(t);
  const replay = (...streams: string[]) => store.replay(streams, () => undefined);
  const behind = await replay('other', 'kills');
  await kill();
  const current = await replay('kills');
  const forked = { ...current, cursors: { kills: { ...current.cursors['kills']!, batch: 'ff' } } };
  const positions = [
    current,
    behind,
    forked,
    await store.position(),
    await replay('other'),
    behind,
  ];
  const read = (position: Position) =>
    store.catchUp(position).then(
      ({ storeTimeMs: _, ...result }) => result,
      ({ code }) => code,
    );
  const alone = [];
  for (const position of positions) alone.push(await read(position));
  matches(t, alone.slice(1, 3), [{ records: [{ key: 'agent' }] }, 'history_changed']);
  let statements = 0;
  site.proxy.watch((chunk) => {
    statements += chunk.toString().split('halo_catch_up').length - 1;
    return 'pass';
  });
  t.strictSame(await Promise.all(positions.map(read)), alone);
  t.equal(statements, 1);
});

const SEEN = { kind: 'seen', id: 'one' };

async function put(store: Store, position: Position, row: RowKey, body: string): Promise<void> {
  await store.commit({ streams: [], position, rows: [row], isOptimistic: true }, () => ({
    documents: [{ op: 'put', kind: row.kind, id: row.id, body, expiresAtMs: null }],
  }));
}

t.test('an overwritten row takes one round trip, although another replica writes it', async (t) => {
  const { site, store } = await setUp(t);
  const position = await store.position();
  const trips: number[] = [];
  for (let turn = 0; turn < 50; turn += 1) {
    await put(site.evidence.store, position, SEEN, 'theirs');
    site.trips = 0;
    await put(store, position, { ...SEEN, isOverwritten: true }, `ours ${turn}`);
    trips.push(site.trips);
  }
  t.equal(Math.min(...trips), 1);
  matches(t, await store.documents([SEEN]), [{ body: 'ours 49', version: 100 }]);
});

t.test('a commit that waits for an overwritten row sees the kills of that time', async (t) => {
  const { site, store, kill } = await setUp(t);
  const { url, sql } = site.evidence.database;
  const position = await store.replay(['kills'], () => undefined);
  await put(store, position, SEEN, 'first');
  const holder = new pg.Client({ connectionString: url });
  await holder.connect();
  await holder.query('BEGIN; SELECT FROM halo_documents FOR UPDATE');
  const rows = [{ ...SEEN, isOverwritten: true }];
  const committed = store.commit({ streams: [], position, rows, isOptimistic: true }, (locked) => ({
    documents: [{ op: 'put', ...SEEN, body: `${locked.records.length} kill`, expiresAtMs: null }],
  }));
  const waiting = `
    SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'
      AND query_start < clock_timestamp() - interval '100 ms'`;
  await until('the commit waits', async () => (await sql(waiting)).length > 0);
  await kill();
  await holder.end();
  await committed;
  matches(t, await store.documents([SEEN]), [{ body: '1 kill' }]);
});

t.test('after a restore, no commit relies on an overwritten row that was lost', async (t) => {
  const { site, store } = await setUp(t);
  const row = { ...SEEN, isOverwritten: true };
  await put(store, await store.position(), row, 'lost');
  await site.evidence.database.sql('DELETE FROM halo_documents');
  await site.evidence.database.sql("UPDATE halo_store SET epoch = '0123456789abcdef'");
  const work = { streams: [], position: await store.position(), rows: [row], isOptimistic: true };
  await store.commit(work, ({ documents }) => {
    t.equal(documents.size, 0);
    return {};
  });
});
