/** Which call records are kept, and that older ones are found on disk as they were in memory. */
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import t from 'tap';
import { openCallStore } from '#actors/calls/actor.js';
import { BlockFile } from '#actors/calls/records/block-file.js';
import { compare } from '#actors/calls/records/call-index.js';
import type { CallPosition, CallStore, StoredCall } from '#actors/calls/records/call-store.js';
import { excessOf } from '#actors/calls/records/eviction.js';
import { findCandidates, hasOwnText, refToRead } from '#actors/calls/records/text-candidates.js';
import { dailyTotals } from '#actors/calls/state.js';
import { Days } from '#actors/calls/totals/days.js';
import { type LogFields, silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '#test/fixtures/match.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';

const WANTED = { actors: ['calls'] } as const;
const START_MS = systemClock.wallMs() - 3_600_000;
const DAYS = new Days('UTC');
const ALL = { filter: {}, sinceMs: 0, limit: 20_000 };

function call(number: number, more: object = {}): StoredCall {
  const requestId = `req_${String(number).padStart(6, '0')}`;
  const usage = { kind: 'model', inputTokens: 1, microusd: number };
  return { requestId, atMs: START_MS + number, outcome: 'ok', user: 'ann', ...usage, ...more };
}

async function add(store: CallStore, all: readonly StoredCall[]): Promise<void> {
  for (let from = 0; from < all.length; from += 500) {
    const records = all.slice(from, from + 500);
    await store.add({ batchId: undefined, records, totals: dailyTotals(records as never, DAYS) });
  }
}

async function prune(store: CallStore, limits: object = {}): Promise<void> {
  while (await store.prune({ sinceMs: 0, recordsMax: 1e6, firstDay: '2000-01-01', ...limits }));
}

t.test('eviction keeps exactly the limit, and a fair share for each caller', async (t) => {
  const counts = fc.array(fc.integer({ min: 1, max: 300 }), { maxLength: 8 });
  const property = fc.property(
    fc.nat(500),
    counts,
    fc.integer({ min: 1, max: 400 }),
    (ok, all, max) => {
      const failed = new Map(all.map((count, at) => [String(at), count]));
      const excess = excessOf({ ok, failed }, max);
      const kept = all.map((count, at) => count - (excess.failed.get(String(at)) ?? 0));
      const sum = (numbers: number[]) => numbers.reduce((total, one) => total + one, 0);
      const share = Math.floor(max / 2 / all.length);
      return (
        ok - excess.ok + sum(kept) === Math.min(max, ok + sum(all)) &&
        kept.every((count, at) => count >= Math.min(all[at] ?? 0, share))
      );
    },
  );
  await t.resolves(fc.assert(property));
});

onEachBackend('neither successes nor a loop displace a denial', WANTED, async (one, _, t) => {
  const store = openCallStore(one.store, systemClock);
  const denials = [call(1, { outcome: 'policy_denied' }), call(2, { outcome: 'would_deny' })];
  const later = Array.from({ length: 600 }, (_, at) =>
    call(10 + at, at % 2 === 0 ? {} : { outcome: 'budget_exceeded', agent: 'looping' }),
  );
  await add(store, [...denials, ...later]);
  await prune(store, { recordsMax: 100 });
  const kept = await openCallStore(one.store, systemClock).calls(ALL);
  t.strictSame(
    kept,
    [...denials, ...later.slice(-100).filter((_, at) => at !== 1 && at !== 3)].reverse(),
  );
  t.strictSame(await store.reach(), { okSinceMs: START_MS + 510, failedSinceMs: START_MS + 1 });
});

onEachBackend('old records are listed, summed and erased', WANTED, async (one, _, t) => {
  const random = seededRandom(3);
  const pick = <T>(...all: T[]): T => all[Math.floor(random.fraction() * all.length)] as T;
  const all = Array.from({ length: 11_000 }, (_, at) =>
    call(at, {
      // Records arrive late, so the times of blocks overlap.
      atMs: START_MS + at - pick(0, 0, 0, 6_000),
      user: pick('ann', 'bob'),
      session: pick('one', 'two'),
      model: at === 77 ? 'rare' : 'mini',
      outcome: pick('ok', 'ok', 'policy_denied'),
      promptId: 'first',
      ...(at % 1_000 === 0 && { command: 'make é' }),
    }),
  );
  const writer = openCallStore(one.store, systemClock);
  await add(writer, all);
  await prune(writer);
  const { dataDir } = one.store;
  if (dataDir !== undefined) {
    t.equal(readdirSync(join(dataDir, 'activity')).length, 2, 'two blocks are on disk');
    t.equal((await one.store.listDocuments('call-records', '', 99)).length, 2, 'not in memory');
    writeFileSync(join(dataDir, 'activity', 'left-by-a-crash'), '');
  }

  const store = openCallStore(one.store, systemClock);
  const newest = all.toSorted(compare).reverse();
  const ids = (some: readonly StoredCall[]) => some.map(({ requestId }) => requestId).join();
  t.equal(ids(await store.calls(ALL)), ids(newest));
  t.strictSame(await store.calls({ ...ALL, filter: { model: 'rare' } }), [all[77]]);
  const before = newest[6_000];
  const filter = { user: 'bob', outcome: 'failed' };
  const wanted = newest.slice(6_001).filter((one) => one.user === 'bob' && one.outcome !== 'ok');
  t.strictSame(await store.calls({ filter, sinceMs: 0, before, limit: 9 }), wanted.slice(0, 9));
  const own = all.filter(({ user, session }) => user === 'bob' && session === 'two');
  matches(t, await store.sessions({ ...ALL, filter: { user: 'bob', session: 'two' } }), [
    {
      calls: own.length,
      failed: own.filter(({ outcome }) => outcome !== 'ok').length,
      microusd: own.reduce((sum, { microusd = 0 }) => sum + microusd, 0),
      firstAtMs: Math.min(...own.map(({ atMs }) => atMs)),
    },
  ]);

  while ((await store.eraseCommands({ user: 'ann' })) > 0);
  const withCommands = (await store.calls(ALL)).filter(({ command }) => command !== undefined);
  t.equal(ids(withCommands), ids(newest.filter((one) => one.command && one.user === 'bob')));
  await prune(store, { sinceMs: START_MS + 7_000 });
  t.equal(ids(await store.calls(ALL)), ids(newest.filter(({ atMs }) => atMs >= START_MS + 7_000)));

  if (dataDir === undefined) return;
  const [, ...others] = readdirSync(join(dataDir, 'activity'));
  t.strictSame(others, [], 'replaced, expired and unknown files are removed');
});

onEachBackend(
  'a prompt counts once, also after its records have moved',
  WANTED,
  async (one, _, t) => {
    const store = openCallStore(one.store, systemClock);
    await add(store, [call(1, { promptId: 'p' }), call(2), call(3)]);
    await prune(store, { recordsMax: 2 });
    await add(store, [call(4, { promptId: 'q' })]);
    await prune(store, { recordsMax: 2 });
    await add(openCallStore(one.store, systemClock), [call(5, { promptId: 'q' })]);
    const query = { from: '2000-01-01', to: '9999-01-01', by: [], filter: {}, limit: 1 };
    matches(t, await openCallStore(one.store, systemClock).spend(query), [{ prompts: 2 }]);
  },
);

onEachBackend('a damaged block is named, and the rest stays usable', WANTED, async (one, _, t) => {
  const { dataDir } = one.store;
  const all = Array.from({ length: 11_000 }, (_, at) => call(at, at % 50 ? {} : { command: 'ls' }));
  const logged: unknown[] = [];
  const log = { ...silentLog, error: ({ file }: LogFields) => void logged.push(file) };
  const store = openCallStore(one.store, systemClock, log);
  await add(store, dataDir === undefined ? all.slice(0, 1) : all);
  await prune(store);
  t.equal((await store.reach()).damagedFiles, undefined);
  if (dataDir === undefined) return;
  const folder = join(dataDir, 'activity');
  const [ruined = '', cut = ''] = readdirSync(folder).map((name) => join(folder, name));
  const isIntact = (path: string) => BlockFile.use(path, 5_000, (block) => block.isIntact());
  t.equal(await isIntact(ruined), true);
  writeFileSync(ruined, readFileSync(ruined).fill(7, 9, 10));
  t.equal(await isIntact(ruined), false, 'also for a changed column');

  writeFileSync(ruined, 'damaged');
  t.equal((await store.calls(ALL)).length, 6_000);
  t.strictSame((await store.reach()).damagedFiles, [ruined]);
  t.strictSame(logged, [ruined]);

  writeFileSync(cut, readFileSync(cut).subarray(0, -10));
  t.equal(await isIntact(cut), false);
  while ((await store.eraseCommands({ user: 'ann' })) > 0);
  const left = await store.calls(ALL);
  t.equal(left.length, 5_900, 'the intact pages are kept');
  t.strictSame(
    left.filter(({ command }) => command),
    [],
  );
  t.strictSame((await store.reach()).damagedFiles, [ruined]);
  rmSync(ruined);
  await store.calls(ALL);
  t.equal((await store.reach()).damagedFiles, undefined);
});

onEachBackend('a new session is looked up without opening blocks', WANTED, async (one, _, t) => {
  const { dataDir } = one.store;
  const store = openCallStore(one.store, systemClock);
  const all = Array.from({ length: dataDir === undefined ? 2 : 11_000 }, (_, at) =>
    call(at, { session: at === 1 ? 'rare' : 'usual' }),
  );
  await add(store, all);
  await prune(store);
  const callsOf = (session: string) => store.calls({ ...ALL, filter: { session } });
  matches(t, await callsOf('rare'), [{ requestId: 'req_000001' }]);
  if (dataDir === undefined) return;
  const folder = join(dataDir, 'activity');
  for (const name of readdirSync(folder)) writeFileSync(join(folder, name), 'damaged');
  t.strictSame(await callsOf('new'), []);
  t.equal((await store.reach()).damagedFiles, undefined, 'no file was read');
  await callsOf('rare');
  t.equal((await store.reach()).damagedFiles?.length, 1, 'only the block that has the session');
});

onEachBackend('a text search misses no candidate, on disk or not', WANTED, async (one, _, t) => {
  const store = openCallStore(one.store, systemClock);
  const rare = [
    { kind: 'hook', decision: 'ev_1', command: 'echo "ZÉBRA\\" },{' },
    { kind: 'hook', decision: 'ev_2', command: 'ls' },
    { kind: 'hook', decision: 'ev_3' },
    { kind: 'tool', decision: 'ev_4' },
    { decision: 'ev_5' },
    { decision: 'ev_6', outcome: 'policy_denied' },
    { model: '"Zébra\\"' },
  ];
  // Groups of calls share a time, so that a step can end among them.
  const all = Array.from({ length: 1_500 }, (_, at) =>
    call(at, { atMs: START_MS + Math.floor(at / 7), ...(at % 31 === 0 && rare[(at / 31) % 7]) }),
  );
  for (let from = 0; from < all.length; from += 300) {
    await add(store, all.slice(from, from + 300));
    // Above this limit, even a few records move to a block.
    if (from < 1_200) await prune(store, { recordsMax: ((from + 300) / 100) * 99 });
  }
  const stored = (await store.calls(ALL)) as never[];
  for (const text of ['"zébra\\"', 'absent']) {
    const found: string[] = [];
    let before: CallPosition | undefined;
    do {
      const query = { ...ALL, before, limit: 400 };
      const step = await findCandidates(store, (page) => store.calls(page), query, text);
      found.push(...step.items.map(({ requestId }) => requestId));
      before = step.next;
    } while (before !== undefined);
    const wanted = stored.filter((call) => refToRead(call) || hasOwnText(call, text));
    t.strictSame(
      found,
      wanted.map(({ requestId }) => requestId),
      text,
    );
  }
  t.not(await store.scanFromMs?.(undefined), 0, 'with files, the search took several steps');
});
