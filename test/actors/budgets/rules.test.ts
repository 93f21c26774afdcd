/**
 * The limits and rules of docs/guides/budgets.md, on both sides of each boundary and on both
 * backends.
 */
import root from 'tap';
import { limitWriterOf } from '#actors/api-keys/key-limit.js';
import { budgetCleanupRoutes } from '#actors/budgets/admin/cleanup-routes.js';
import { budgetLimitRoutes } from '#actors/budgets/admin/limit-routes.js';
import { budgets, type UsageRecord } from '#actors/budgets/contract.js';
import { holdKey } from '#actors/budgets/hold-rows.js';
import { budgetRoutes } from '#actors/budgets/routes.js';
import { budgetsFile } from '#actors/budgets/settings.js';
import { usageKey } from '#actors/budgets/state.js';
import { BY_KEY } from '#http/routes/paging.js';
import { readSettings } from '#policy/files/settings-file.js';
import { canonicalUser } from '#policy/request/user-name.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { matches } from '../../fixtures/match.js';
import { codeOf } from '../../fixtures/postgres/stores.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { holdAndSettle, holdOf, item, releaseTestHold, useOf } from './fixtures/budget-calls.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const BUDGETS = `budgets:
  - {name: daily, unit: requests, period: day, zone: UTC, limit: 10}
  - {name: hourly, unit: tokens, period: 1h, limit: 100}
  - {name: all, unit: tokens, period: total, limit: 100, alertAt: 0.5}
`;
const WANTED = { actors: ['budgets'], policy: { 'budgets.yaml': BUDGETS } } as const;

/** Advances the storage clock to that time of the next day, and returns the new time. */
async function passTo({ ask, pass }: BackendReplica, timeOfDayMs: number): Promise<number> {
  const { atMs } = await ask(budgets).check(item('all', 0));
  const thenMs = Math.ceil(atMs / DAY_MS) * DAY_MS + timeOfDayMs;
  await pass(thenMs - atMs);
  return thenMs;
}

function report({ ask }: BackendReplica, batchId: string, ...records: UsageRecord[]) {
  return ask(budgets).addUsage({ gateway: 'gw_1', batchId, records });
}

async function rowOf({ store }: BackendReplica, budget: string) {
  return (await store.documents([usageKey(budget, 'ann')]))[0];
}

root.test('gateways spend, viewers read, and only administrators change limits', async (t) => {
  const routes = [...budgetRoutes, ...budgetLimitRoutes(limitWriterOf), ...budgetCleanupRoutes];
  t.strictSame(Object.fromEntries(routes.map((one) => [one.operationId, one.callers.join()])), {
    checkBudget: 'gateway,admin',
    makeHold: 'gateway,admin',
    makeHolds: 'gateway,admin',
    releaseHold: 'gateway,admin',
    reportUsage: 'gateway,admin',
    acknowledgeUsage: 'gateway,admin',
    listHolds: 'viewer',
    releaseAnyHold: 'admin',
    purgeBudget: 'admin',
    listBudgets: 'viewer',
    getBudget: 'viewer',
    getBudgetHistory: 'viewer',
    setBudgetLimit: 'admin',
    removeBudgetLimit: 'admin',
    adjustBudget: 'admin',
  });
});

onEachBackend(
  'with 2 left, two of three holds of 1 are granted in one write',
  WANTED,
  async (one, _, t) => {
    await one.ask(budgets).hold(holdOf('most', item('all', 98)));
    const { version } = (await rowOf(one, 'all'))!;
    const three = ['c', 'b', 'a'].map((id) => one.ask(budgets).hold(holdOf(id, item('all', 1))));
    matches(t, await Promise.all(three), [
      { allowed: true },
      { allowed: true },
      { allowed: false },
    ]);
    t.equal((await rowOf(one, 'all'))?.version, version + 1);
  },
);

onEachBackend(
  'a release after midnight frees nothing in the new day',
  WANTED,
  async (one, two, t) => {
    const atMs = (await passTo(one, DAY_MS - MINUTE_MS)) + 2 * MINUTE_MS;
    await one.ask(budgets).hold(holdOf('settled', item('daily', 6)));
    await one.ask(budgets).hold(holdOf('released', item('daily', 4)));
    await one.pass(2 * MINUTE_MS);
    matches(t, await one.ask(budgets).hold(holdOf('today', item('daily', 10))), { allowed: true });
    await report(two, 'b', { ...item('daily', 1), atMs, hold: 'settled' });
    t.ok(await releaseTestHold(two, 'released'));
    t.strictSame(await useOf(one, 'daily'), [10, 10]);
    const { slots } = JSON.parse((await rowOf(one, 'daily'))!.body).counts[0];
    const yesterday = new Date(atMs - DAY_MS).toISOString().slice(0, 10);
    t.strictSame(slots[yesterday], [1, 0], 'the day before is corrected');
  },
);

onEachBackend('usage may be 7 days old, and 5 minutes ahead', WANTED, async (one, _, t) => {
  const nowMs = await passTo(one, 0);
  const { refused } = await report(
    one,
    'b',
    { ...item('all', 1), atMs: nowMs - 7 * DAY_MS + MINUTE_MS },
    { ...item('all', 2), atMs: nowMs - 7 * DAY_MS - MINUTE_MS },
    { ...item('hourly', 4), atMs: nowMs + 5 * MINUTE_MS - 1_000 },
  );
  t.strictSame(refused, [{ index: 1, code: 'time_out_of_range' }]);
  t.strictSame(await useOf(one, 'all'), [1, 0]);
  const resetAtMs = nowMs + 62 * MINUTE_MS;
  const budgetState = () => one.ask(budgets).check(item('hourly', 1));
  matches(t, await budgetState(), { used: 4, resetAtMs }, 'future usage counts as current');
  await one.pass(61 * MINUTE_MS);
  await one.ask(budgets).hold(holdOf('h', item('hourly', 1)));
  matches(t, await budgetState(), { used: 5, resetAtMs }, 'the oldest slot leaves first');
  await one.pass(2 * MINUTE_MS);
  matches(t, await budgetState(), { used: 1 });
});

onEachBackend('IDs are kept for 1 or 8 days, and counters for 95', WANTED, async (one, two, t) => {
  const atMs = await passTo(one, 12 * HOUR_MS);
  const ids = ['settled', 'released', 'open'];
  for (const id of ids) await one.ask(budgets).hold(holdOf(id, item('hourly', 1)));
  const record = { ...item('hourly', 1), atMs, hold: 'settled' };
  await report(one, 'b', record);
  await releaseTestHold(one, 'released');
  let passedMs = 0;
  /** The IDs still reserved at that age. The probing holds exceed the limit, so are not stored. */
  const keptAt = async (ageMs: number): Promise<string[]> => {
    await one.pass(ageMs - passedMs);
    passedMs = ageMs;
    await one.store.sweep(1_000);
    const codes = await Promise.all(
      ids.map((id) => codeOf(() => two.ask(budgets).hold(holdOf(id, item('all', 101))))),
    );
    return ids.filter((_, i) => codes[i] === 'hold_mismatch');
  };
  t.strictSame(await keptAt(DAY_MS - HOUR_MS), ids);
  t.strictSame(await keptAt(DAY_MS + HOUR_MS), ['open']);
  t.strictSame(await keptAt(8 * DAY_MS - HOUR_MS), ['open']);
  matches(t, await report(two, 'b', record), { applied: false });
  t.strictSame(await keptAt(8 * DAY_MS + HOUR_MS), []);
  const tooOld = { applied: true, refused: [{ code: 'time_out_of_range' }] };
  matches(t, await report(two, 'b', record), tooOld, 'a pruned batch cannot count again');
  const ann = { budget: 'daily', subject: 'ann', by: adminParty('root'), reason: 'r' };
  await one.ask(budgets).setLimit({ ...ann, limit: 7, untilMs: atMs + 200 * DAY_MS });
  await keptAt(95 * DAY_MS);
  t.ok(await rowOf(one, 'hourly'));
  await keptAt(96 * DAY_MS);
  t.notOk(await rowOf(one, 'hourly'));
  await keptAt(199 * DAY_MS);
  matches(t, await two.ask(budgets).explain(ann), { limit: 7 }, 'an active limit keeps its row');
});

onEachBackend('another unit, zone or spelling starts at zero', WANTED, async (one, _, t) => {
  await passTo(one, 12 * HOUR_MS);
  await one.ask(budgets).hold(holdOf('h', item('daily', 3)));
  const changed = async (from: string, to: string) =>
    useOf(await one.another({ 'budgets.yaml': BUDGETS.replace(from, to) }), 'daily');
  t.strictSame(await changed('requests', 'tokens'), [0, 0]);
  t.strictSame(await changed('UTC', 'Europe/Berlin'), [0, 0], 'reset even on the same date');
  t.strictSame(await changed('limit: 10}', 'limit: 2}'), [3, 3], 'a new limit keeps the counter');
  t.strictSame(await useOf(one, 'daily', 'Ann'), [0, 0]);
});

onEachBackend('alertAt fires once per length of a rolling period', WANTED, async (one, two, t) => {
  let holds = 0;
  let seen = 0;
  /** Requests a hold and settles it. Returns the kinds of the new audit events. */
  const eventsAfterHold = async (budget: string, amount: number): Promise<string[]> => {
    holds += 1;
    const replica = [one, two][holds % 2]!;
    await holdAndSettle(replica, `h${holds}`, item(budget, amount));
    const events = (await one.recorded()).slice(seen);
    seen += events.length;
    return events.map(({ kind }) => kind);
  };
  t.strictSame(await eventsAfterHold('all', 49), []);
  t.strictSame(await eventsAfterHold('all', 1), ['budget.nearly-used']);
  t.strictSame(await eventsAfterHold('hourly', 79), []);
  t.strictSame(
    await eventsAfterHold('hourly', 1),
    ['budget.nearly-used'],
    'the default threshold is 0.8',
  );
  t.strictSame(await eventsAfterHold('hourly', 21), ['budget.refused']);
  await one.pass(58 * MINUTE_MS);
  t.strictSame(await eventsAfterHold('hourly', 21), []);
  await one.pass(5 * MINUTE_MS);
  t.strictSame(await eventsAfterHold('hourly', 80), ['budget.nearly-used']);
  t.strictSame(await eventsAfterHold('hourly', 21), ['budget.refused']);
  await report(one, 'b', { ...item('all', 1), atMs: await passTo(one, 0) });
  await one.ask(budgets).adjust({ ...item('all', -60), by: adminParty('root'), reason: 'r' });
  const adjusted = { kind: 'budget.adjusted', data: { amount: -60, applied: -51, used: 0 } };
  matches(t, (await one.recorded())[seen], adjusted, 'corrections are audited, usage is not');
});

onEachBackend('a replica without the budget still recognizes a hold', WANTED, async (one, _, t) => {
  const without = await one.another({ 'budgets.yaml': 'budgets: []\n' });
  const input = holdOf('h', item('all', 20, ' Ann'), item('all', 30, 'Ann'));
  const made = await one.ask(budgets).hold(input);
  t.strictSame(await without.ask(budgets).hold(input), made);
  for (const items of [input.items.slice(1), [...input.items, item('daily', 0)]]) {
    t.equal(await codeOf(() => without.ask(budgets).hold({ ...input, items })), 'hold_mismatch');
  }
  await report(without, 'b', { ...item('all', 5, ' Ann'), hold: 'h', atMs: 0 });
  t.strictSame(await useOf(one, 'all', 'Ann'), [5, 0]);
});

onEachBackend('a batch is the same in any order of its fields', WANTED, async (one, two, t) => {
  const use = item('all', 1);
  const { atMs } = await one.ask(budgets).check(use);
  const orders = [
    { ...use, atMs },
    { atMs, ...use },
    { amount: 1, atMs, subject: 'ann', budget: 'all' },
  ];
  for (const [at, first] of orders.entries()) {
    await report(one, `b${at}`, first);
    for (const again of orders) matches(t, await report(two, `b${at}`, again), { applied: false });
    t.equal(await codeOf(() => report(two, `b${at}`, { ...first, amount: 2 })), 'usage_mismatch');
  }
  t.strictSame(await useOf(one, 'all'), [3, 0]);
});

onEachBackend(
  'a batch writes a hold once, however many items it settles',
  WANTED,
  async (one, _, t) => {
    const input = holdOf('h', ...Array.from({ length: 32 }, (_, at) => item('all', 2, `s${at}`)));
    await one.ask(budgets).hold(input);
    await report(
      one,
      'b',
      ...input.items.map((use) => ({ ...use, amount: 1, hold: 'h', atMs: 0 })),
    );
    matches(t, await one.store.documents([holdKey(input)]), [{ version: 2 }]);
    t.strictSame(await useOf(one, 'all', 's31'), [1, 0]);
  },
);

root.test('a cursor fits a name that grows when it is canonicalized', async (t) => {
  t.ok(BY_KEY.write(canonicalUser('\u{1d160}'.repeat(256))).length <= BY_KEY.lengthMax);
});

root.test('budgets.yaml reports values that are likely to be misread', async (t) => {
  const issuesFor = (fields: string): string => {
    const issues: PolicyIssue[] = [];
    const text = `budgets: [{name: b, unit: tokens, ${fields}}]`;
    readSettings([{ name: budgetsFile.name, text }], [budgetsFile], issues);
    return issues.map(({ severity, message }) => `${severity} ${message}`).join('; ');
  };
  t.equal(issuesFor('period: week, zone: UTC, weekStart: sunday, limit: 5e7'), '');
  t.match(issuesFor('period: 1m, zone: UTC, limit: 1'), /^warning .*1m is a minute/);
  t.match(issuesFor('period: 7d, weekStart: sunday, limit: 1'), /^warning .*weekStart/);
  t.match(issuesFor('period: day, limit: 50.000'), /^warning 50.000 is parsed as 50:/);
  for (const limit of ['50,000', '50,000,000', '1,500']) {
    t.match(issuesFor(`period: day, limit: ${limit}`), /^error .*remove the thousands separator/);
  }
});
