/** Call records and spend reports give the same results on both backends. */

import root from 'tap';
import { openCallStore } from '#actors/calls/actor.js';
import { calls, type RecordedCall } from '#actors/calls/contract.js';
import { rangeOf } from '#actors/calls/state.js';
import { addDays, Days } from '#actors/calls/totals/days.js';
import { NumberedIds } from '#runtime/numbered-id.js';
import { seededRandom, systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import { matches, rejectsWith } from '#test/fixtures/match.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';

const WANTED = { actors: ['calls'] } as const;
const NOW_MS = systemClock.wallMs();
const TODAY = new Days('UTC').at(NOW_MS);
const RANGE = { from: addDays(TODAY, -500), to: TODAY };
const HOSTILE = `o'); DROP TABLE halo_spend; --"\\{,}é`;

let made = 0;
function call(more: object = {}): RecordedCall {
  made += 1;
  const usage = { model: 'mini', inputTokens: 10, cachedTokens: 4, outputTokens: 2, microusd: 100 };
  const requestId = `req_${String(made).padStart(6, '0')}`;
  return { requestId, atMs: NOW_MS, kind: 'model', outcome: 'ok', user: 'ann', ...usage, ...more };
}
const FREE = { inputTokens: 0, cachedTokens: 0, outputTokens: 0, microusd: 0 };

onEachBackend('a secret in a call’s reason is masked', WANTED, async ({ ask }, _, t) => {
  const reason = `The model "halo_key_${'a1B'.repeat(16)}c" is not configured.`;
  await ask(calls).add({ records: [call({ outcome: 'model_not_found', reason })] });
  matches(t, await ask(calls).list({ filter: {}, limit: 1 }), [
    { reason: /^The model "\[hmac-sha256:\w+:\w+\]" is not configured\.$/ },
  ]);
});

onEachBackend('a report equals the sum of its calls', WANTED, async ({ ask }, _, t) => {
  const random = seededRandom(7);
  const pick = <T>(...all: T[]): T => all[Math.floor(random.fraction() * all.length)]!;
  const records = Array.from({ length: 300 }, () =>
    call({
      user: pick('ann', 'bob', HOSTILE, undefined),
      team: pick('red', undefined),
      model: pick('mini', 'large'),
      atMs: NOW_MS - pick(0, 1, 40) * DAY_MS,
      microusd: pick(1, 77, 3e9),
      key: pick('key_1', HOSTILE, undefined),
      tier: pick('standard', 'fast'),
      cacheWriteTokens: 3,
      cacheWrite1hTokens: 1,
      toolMicrousd: 1,
      estimated: pick(true, false),
      fallback: pick(true, false),
    }),
  );
  await ask(calls).add({ batchId: 'a', records: records.slice(0, 100) });
  await ask(calls).add({ batchId: 'b', records: records.slice(100) });
  const sum = (some: RecordedCall[]) => some.reduce((total, one) => total + one.microusd!, 0);
  const all = await ask(calls).spend({ ...RANGE, by: ['user', 'model'], filter: {} });
  t.equal(all.items.length, 8);
  for (const { user, model, ...found } of all.items) {
    const own = records.filter((one) => one.user === user && one.model === model);
    t.strictSame(found, {
      calls: own.length,
      inputTokens: 10 * own.length,
      cachedTokens: 4 * own.length,
      cacheWriteTokens: 3 * own.length,
      cacheWrite1hTokens: own.length,
      toolMicrousd: own.length,
      outputTokens: 2 * own.length,
      microusd: sum(own),
      estimatedMicrousd: sum(own.filter((one) => one.estimated)),
      fallbackMicrousd: sum(own.filter((one) => one.fallback)),
    });
  }
  const fast = await ask(calls).spend({ ...RANGE, by: ['key'], filter: { tier: 'fast' } });
  t.equal(fast.items.length, 3);
  for (const { key, microusd } of fast.items) {
    t.equal(microusd, sum(records.filter((one) => one.key === key && one.tier === 'fast')));
  }
  const costs = all.items.map(({ microusd }) => microusd);
  t.strictSame(
    costs,
    costs.toSorted((one, other) => other - one),
    'the costliest comes first',
  );
  const filter = { user: HOSTILE, team: 'red' };
  const recent = await ask(calls).spend({ to: TODAY, by: ['day'], filter });
  const ofFilter = records.filter((one) => one.user === HOSTILE && one.team === 'red');
  t.strictSame(
    recent.items.map(({ day, microusd }) => [day, microusd]),
    [1, 0].map((ago) => [
      addDays(TODAY, -ago),
      sum(ofFilter.filter(({ atMs }) => atMs === NOW_MS - ago * DAY_MS)),
    ]),
    'by default, 30 days',
  );
  const top = await ask(calls).spend({ ...RANGE, by: ['user'], filter: {}, top: 2 });
  t.strictSame([top.items.length, top.items.filter(({ other }) => other).length], [3, 1]);
  t.strictSame(top.total, all.total);
  t.strictSame((await ask(calls).spend({ by: [], filter: { user: 'nobody' } })).items, []);
});

onEachBackend('a batch counts once, however it is repeated', WANTED, async (one, two, t) => {
  const ids = new NumberedIds(systemRandom);
  const second = one.store.isShared ? two : one;
  for (const batchId of [ids.next(NOW_MS), ids.next(NOW_MS), 'free text']) {
    const batch = { batchId, records: [call()] };
    const results = await Promise.all([one, second, one].map(({ ask }) => ask(calls).add(batch)));
    t.strictSame(results.toSorted(), [false, false, true]);
    t.equal(await (await one.another()).ask(calls).add(batch), false, 'also after a restart');
  }
  const { ask } = await one.another();
  t.equal((await ask(calls).spend({ ...RANGE, by: [], filter: {} })).total.microusd, 300);
  t.equal((await ask(calls).list({ filter: {}, limit: 10 })).length, 3);
});

onEachBackend('calls are filtered and paged, newest first', WANTED, async ({ ask }, _, t) => {
  const records = [
    call({ atMs: NOW_MS - 5, session: 's' }),
    call({ atMs: NOW_MS - 9, session: 's', outcome: 'killed', ...FREE }),
    call({ atMs: NOW_MS - 5, session: 's', user: 'bob', agent: HOSTILE }),
    call({ atMs: NOW_MS - 5, outcome: 'policy_denied', model: 'invented', ...FREE }),
    call({ atMs: NOW_MS - 8 * DAY_MS }),
    call({ kind: 'total', calls: 5 }),
  ];
  await ask(calls).add({ records });
  const listed = async (filter: object, more = {}) =>
    (await ask(calls).list({ filter, limit: 10, ...more })).map(({ requestId }) =>
      records.findIndex((one) => one.requestId === requestId),
    );
  t.strictSame(await listed({}), [3, 2, 0, 1], 'without totals and expired records');
  t.strictSame(await listed({}, { before: records[2], limit: 1 }), [0]);
  t.strictSame(await listed({}, { sinceMs: NOW_MS - 5 }), [3, 2, 0]);
  t.strictSame(await listed({ outcome: 'failed' }), [3, 1]);
  t.strictSame(await listed({ outcome: 'killed', user: 'ann' }), [1]);
  t.strictSame(await listed({ agent: HOSTILE }), [2]);
  t.strictSame(await ask(calls).list({ filter: { requestId: records[1]!.requestId }, limit: 1 }), [
    records[1],
  ]);
  const sessions = await ask(calls).sessions({ filter: { session: 's' }, limit: 5 });
  matches(
    t,
    sessions.toSorted((a, b) => b.calls - a.calls),
    [
      {
        user: 'ann',
        calls: 2,
        failed: 1,
        microusd: 100,
        firstAtMs: NOW_MS - 9,
        lastAtMs: NOW_MS - 5,
      },
      { user: 'bob', agent: HOSTILE, calls: 1, failed: 0 },
    ],
  );
  const { items } = await ask(calls).spend({ ...RANGE, by: ['model'], filter: {} });
  matches(t, items, [{ model: 'mini', calls: 8, microusd: 400 }]);
  t.equal(items.length, 1, 'a denied call adds no row');
});

onEachBackend('pruning drops the oldest records but no total', WANTED, async (one, _, t) => {
  const open = () => openCallStore(one.store, systemClock);
  const records = [5, 4, 3, 2, 1].map((ago) => call({ atMs: NOW_MS - ago }));
  for (const record of records) await one.ask(calls).add({ records: [record] });
  await one.ask(calls).add({ records: [call({ atMs: NOW_MS - 10 * DAY_MS })] });
  const left = async (retention: object) => {
    const store = open();
    while (await store.prune({ sinceMs: 0, recordsMax: 9, firstDay: RANGE.from, ...retention }));
    const found = await open().calls({ filter: {}, sinceMs: 0, limit: 9 });
    const [total] = await store.spend({ ...RANGE, by: [], filter: {}, limit: 1 });
    return [found.map(({ atMs }) => NOW_MS - atMs), total?.microusd];
  };
  t.strictSame(await left({ recordsMax: 4 }), [[1, 2, 3, 4], 600]);
  t.strictSame(await left({ sinceMs: NOW_MS - 2 }), [[1, 2], 600]);
  t.strictSame(await left({ firstDay: addDays(TODAY, -5) }), [[1, 2], 500]);
});

onEachBackend('invalid ranges and huge reports are rejected', WANTED, async ({ ask }, _, t) => {
  for (const range of [
    { from: '2026-02-30' },
    { to: '2026-13-01' },
    { from: addDays(TODAY, 2) },
    { from: TODAY, days: 3 },
  ]) {
    await rejectsWith(t, ask(calls).spend({ by: [], filter: {}, ...range }), {
      code: 'range_invalid',
    });
  }
  const records = Array.from({ length: 10_001 }, (_, at) =>
    call({ user: `u${at}`, kind: 'total' }),
  );
  await ask(calls).add({ records });
  await rejectsWith(t, ask(calls).spend({ by: ['user'], filter: {} }), {
    code: 'report_too_large',
  });
});

root.test('the last month is the previous calendar month', async (t) => {
  t.strictSame(rangeOf({ month: 'last' }, '2028-03-31'), { from: '2028-02-01', to: '2028-02-29' });
  t.strictSame(rangeOf({ month: 'last' }, '2027-01-01'), { from: '2026-12-01', to: '2026-12-31' });
  t.throws(() => rangeOf({ month: 'last', days: 3 }, TODAY), /cannot be combined/);
});
