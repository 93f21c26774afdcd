/** Long reports, idle keys, pruning and bursts do not cost a large company its call records. */
import root from 'tap';
import { calls, type RecordedCall } from '#actors/calls/contract.js';
import { KeyUsageReader } from '#actors/calls/keys/key-usage.js';
import { noMeasures, type SpendQuery } from '#actors/calls/records/call-store.js';
import { TableEviction } from '#actors/calls/records/eviction-tables.js';
import { recordCall } from '#actors/calls/records/record-call.js';
import { TOTALS, userDayKey } from '#actors/calls/seats/documents.js';
import { StorageQueue } from '#actors/calls/storage-queue.js';
import { addDays, Days } from '#actors/calls/totals/days.js';
import { PastSums } from '#actors/calls/totals/past-sums.js';
import { ActorChannel } from '#runtime/actors/actor-channel.js';
import { actorClients, clientOf } from '#runtime/actors/contract.js';
import { failure } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Sql } from '#storage/sql.js';
import { matches, rejectsWith } from '#test/fixtures/match.js';
import { onEachBackend, onPostgres } from '#test/fixtures/replicas/each-backend.js';
import { SimulatedClock } from '#test/simulation/simulated-clock.js';

const WANTED = { actors: ['calls'] } as const;
const NOW_MS = systemClock.wallMs();
const TODAY = new Days('UTC').at(NOW_MS);

function call(at: number, more: Partial<RecordedCall> = {}): RecordedCall {
  return {
    requestId: `req_${at}`,
    atMs: NOW_MS,
    kind: 'model',
    outcome: 'ok',
    microusd: 1,
    ...more,
  };
}

onEachBackend('a long report counts each day once', WANTED, async ({ ask }, _, t) => {
  const records = Array.from({ length: 390 }, (_, ago) =>
    call(ago, { atMs: NOW_MS - ago * DAY_MS, user: ago < 100 ? 'ann' : 'bob' }),
  );
  await ask(calls).add({ records });
  const report = (more: object) => ask(calls).longSpend({ by: ['user'], filter: {}, ...more });
  for (const days of [1, 31, 32, 62, 63, 365]) {
    t.equal((await report({ to: TODAY, days })).total.calls, days);
  }
  matches(t, (await report({ from: '1970-01-01', to: '9999-12-31', top: 1 })).items, [
    { user: 'bob', calls: 290 },
    { other: true, calls: 100 },
  ]);
  for (const day of ['1970-01-01', '9999-12-31']) {
    t.strictSame((await report({ from: day, to: day })).items, []);
  }
});

onEachBackend('a report says that it lacks deleted days', WANTED, async ({ ask }, _, t) => {
  const reports = [
    (range: object) => ask(calls).longSpend({ by: [], filter: {}, ...range }),
    (range: object) => ask(calls).seatReport({ by: [], filter: {}, ...range }),
  ];
  for (const report of reports) {
    const { from, to, keptSince } = await report({ from: '2020-01-01' });
    t.strictSame([from, keptSince], [addDays(to, -399), addDays(to, -399)]);
    t.equal((await report({ days: 400 })).keptSince, undefined);
    const deleted = { from: '2020-01-01', to: '2020-12-31' };
    matches(t, await report(deleted), { ...deleted, keptSince: String });
  }
});

onEachBackend('a repeated report includes a very late record', WANTED, async ({ ask }, _, t) => {
  const total = async () => (await ask(calls).longSpend({ days: 365, by: [], filter: {} })).total;
  for (const count of [1, 2, 3]) {
    await ask(calls).add({ records: [call(count, { atMs: NOW_MS - count * 50 * DAY_MS })] });
    t.strictSame([(await total()).calls, (await total()).calls], [count, count]);
  }
});

root.test('only the sums of past days are reused, and for five minutes', async (t) => {
  const site = { nowMs: 0, reads: 0 };
  const spend = async () => {
    site.reads += 1;
    return [];
  };
  const sums = new PastSums({ monotonicMs: () => site.nowMs });
  const readsAfterTwo = async (daysAgo: number): Promise<number> => {
    const to = addDays(TODAY, -daysAgo);
    for (const query of [{ to }, { to }]) await sums.of(query, TODAY, spend);
    return site.reads;
  };
  t.strictSame([await readsAfterTwo(8), await readsAfterTwo(9)], [2, 3]);
  site.nowMs = 300_000;
  t.equal(await readsAfterTwo(9), 4);
});

onEachBackend('seat reports reread only recent days', WANTED, async ({ ask, store }, _, t) => {
  const storeEachDay = async (count: number) => {
    const documents = Array.from({ length: 70 }, (_, ago) => ({
      op: 'put' as const,
      expiresAtMs: null,
      ...userDayKey(TOTALS.kind, addDays(TODAY, -ago), 'ann'),
      body: JSON.stringify({ user: 'ann', rows: [['web', 'opus', '', [count]]] }),
    }));
    await store.commit({ streams: [], position: await store.position() }, () => ({ documents }));
  };
  const counted = async (more: object) =>
    (await ask(calls).seatReport({ by: ['user'], filter: {}, to: TODAY, ...more })).total.calls;
  await storeEachDay(1);
  for (const days of [1, 9, 10, 20, 70, 70]) t.equal(await counted({ days }), days);
  t.equal(await counted({ days: 3, to: addDays(TODAY, -12) }), 3);
  t.equal(await counted({ days: 20, filter: { team: 'other' } }), 0);
  await storeEachDay(100);
  t.equal(await counted({ days: 3 }), 300);
  const past = { days: 3, to: addDays(TODAY, -12) };
  t.equal(await counted({ ...past, by: ['model'], filter: { team: 'web' } }), 3, 'shared sums');
  t.equal(await counted({ ...past, by: ['day'] }), 300);
});

onPostgres('a record does not wait for a long report', WANTED, async ({ ask }, _, t) => {
  const report = ask(calls).longSpend({ days: 400, by: [], filter: {} });
  const added = ask(calls).add({ records: [call(0)] });
  t.equal(await Promise.race([report, added]), true);
  await Promise.all([report, added]);
});

root.test('a write waits for one step of all reports, which end at their deadline', async (t) => {
  let nowMs = 0;
  const queue = new StorageQueue({ monotonicMs: () => nowMs });
  const order: string[] = [];
  const step = queue.reportReader(10);
  await Promise.all([
    step(async () => void queue.write(async () => order.push('write'))),
    queue.reportReader(10)(async () => order.push('other report')),
  ]);
  nowMs = 11;
  await rejectsWith(
    t,
    step(async () => order.push('late')),
    { code: 'deadline_exceeded' },
  );
  t.strictSame(order, ['write', 'other report']);
});

root.test('only reports get more time than other reads', async (t) => {
  const clock = new SimulatedClock();
  const channel = new ActorChannel(clock, () => false);
  channel.attach({ postMessage: () => undefined, close: () => undefined });
  t.teardown(() => channel.detach());
  const client = clientOf(calls, channel.ref(calls.name));
  const expired: string[] = [];
  for (const kind of ['spend', 'longSpend', 'seatReport'] as const) {
    const report: (query: { by: []; filter: object }) => Promise<unknown> = client[kind];
    report({ by: [], filter: {} }).catch(() => expired.push(kind));
  }
  await clock.runUntil(() => false, 9_000);
  t.strictSame(expired, ['spend']);
  await clock.runUntil(() => false, 2_500);
  t.equal(expired.length, 3, 'before the console gives up');
});

onEachBackend('a burst of 2,000 hook calls is recorded', WANTED, async ({ ask }, _, t) => {
  const each = Array.from({ length: 2_000 }, (_, at) =>
    ask(calls).add({ records: [call(at, { kind: 'hook' })] }),
  );
  await Promise.allSettled(each);
  t.equal((await ask(calls).list({ filter: {}, limit: 3_000 })).length, 2_000);
});

root.test('a record that is lost to an overload causes a warning', async (t) => {
  const warned: unknown[] = [];
  const log = { ...silentLog, warn: (fields: object) => void warned.push(fields) };
  for (const code of ['overloaded', 'store_unavailable', 'deadline_exceeded']) {
    const ask = actorClients(() => ({
      ask: (_kind, _payload, sink) => sink.answered(failure(code, 'Rejected.'), 0),
    }));
    recordCall({ ask, clock: systemClock, log }, call(0));
  }
  await new Promise(setImmediate);
  t.strictSame(warned, [{ code: 'overloaded' }, { code: 'deadline_exceeded' }]);
});

root.test('the earlier use of idle keys is read once a day', async (t) => {
  const lastUsedOn = addDays(TODAY, -90);
  let reads = 0;
  const spend = async ({ from }: SpendQuery) => {
    if (from > lastUsedOn) return [];
    reads += 1;
    return [{ group: ['old', lastUsedOn], ...noMeasures() }];
  };
  const reader = new KeyUsageReader({ spend });
  const query = { ids: ['old', 'unused'], days: 30, findsEarlierUse: true };
  for (const day of [TODAY, TODAY, addDays(TODAY, 1)]) {
    t.strictSame(await reader.read(new Map(), query, day), [
      { id: 'old', lastUsedOn, microusd: 0 },
    ]);
  }
  t.equal(reads, 2);
});

onPostgres('records are counted only beyond their limit', WANTED, async ({ ask, store }, _, t) => {
  await ask(calls).add({ records: Array.from({ length: 7 }, (_, at) => call(at)) });
  const names: string[] = [];
  const sql: Sql = {
    read: (statement, values) => {
      names.push(statement.name);
      return store.sql!.read(statement, values);
    },
    write: (statement, values) => store.sql!.write(statement, values),
  };
  const eviction = new TableEviction(sql, 3);
  for (const limit of [7, 6, 2]) {
    while (await eviction.step(limit));
    t.equal(names.includes('halo_calls_counts'), limit < 7);
    t.equal((await ask(calls).list({ filter: {}, limit: 9 })).length, limit);
  }
});
