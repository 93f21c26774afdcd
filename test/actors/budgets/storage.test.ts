/** Budget rows expire or can be purged, without counting anything twice. */
import { budgets } from '#actors/budgets/contract.js';
import { NumberedIds } from '#runtime/numbered-id.js';
import { seededRandom } from '#runtime/random.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { matches } from '../../fixtures/match.js';
import { codeOf } from '../../fixtures/postgres/stores.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { holdOf, item, useOf } from './fixtures/budget-calls.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const BUDGETS = `budgets:
  - {name: tree, unit: tokens, period: total, limit: 1000}
  - {name: runs, unit: tokens, period: total, limit: 10, retain: 2d}
`;
const WANTED = { actors: ['budgets'], policy: { 'budgets.yaml': BUDGETS } } as const;
const NO_BUDGETS = { 'budgets.yaml': 'budgets: []\n' };
const ADMIN = { by: adminParty('root'), reason: 'r' };
const gateway = 'gw_1';

async function idsOf({ store }: BackendReplica, kind: string): Promise<string[]> {
  return (await store.listDocuments(kind, '', 1_000)).map(({ id }) => id);
}

onEachBackend('numbered IDs count once after their rows expire', WANTED, async (one, two, t) => {
  const atMs = Date.now();
  const ids = new NumberedIds(seededRandom(1));
  const [a = '', b = '', late = '', unacknowledged = ''] = [1, 2, 3, 4].map(() => ids.next(atMs));
  const settle = (replica: BackendReplica, id: string, amount = 1) => {
    const records = [{ ...item('tree', amount), atMs, hold: id }];
    return replica.ask(budgets).addUsage({ gateway, batchId: id, records });
  };
  for (const id of [a, b, late, unacknowledged, 'own']) {
    await one.ask(budgets).hold(holdOf(id, item('tree', 10)));
  }
  await Promise.all([b, unacknowledged, 'own', a].map((id, at) => settle(at % 2 ? one : two, id)));
  const batchIds = [a, b, late, 'own'];
  t.equal(await one.ask(budgets).acknowledgeUsage({ gateway, batchIds }), 2);
  t.equal(await codeOf(() => settle(two, a, 2)), 'usage_mismatch');

  await one.pass(2 * HOUR_MS);
  t.strictSame(await idsOf(one, 'budget-hold/gw_1'), [late, 'own']);
  t.strictSame(await idsOf(one, 'budget-batch/gw_1'), [unacknowledged, 'own']);
  for (const id of [a, b, unacknowledged, 'own']) {
    matches(t, await settle(two, id), { applied: false });
    t.equal(
      await codeOf(() => two.ask(budgets).hold(holdOf(id, item('tree', 10)))),
      'hold_mismatch',
    );
  }
  t.equal(await codeOf(() => settle(two, 'own', 2)), 'usage_mismatch');
  matches(t, await settle(two, late), { applied: true, late: [late] }, 'a gap is not filled in');
  const more = [{ ...item('tree', 3), atMs, hold: a }];
  await one.ask(budgets).addUsage({ gateway, batchId: 'more', records: more });
  t.strictSame(await useOf(two, 'tree'), [8, 0]);
  const other = { gateway: 'gw_2', batchId: a, records: [{ ...item('tree', 1), atMs }] };
  matches(t, await one.ask(budgets).addUsage(other), { applied: true }, 'IDs are per gateway');

  await one.pass(9 * DAY_MS);
  t.strictSame(await idsOf(one, 'budget-finished/budget-batch/gw_1'), []);
});

onEachBackend('a batch with rejected records keeps its row', WANTED, async (one, _two, t) => {
  const batchId = new NumberedIds(seededRandom(1)).next(Date.now());
  const usage = { gateway, batchId, records: [{ ...item('none', 1), atMs: Date.now() }] };
  await one.ask(budgets).addUsage(usage);
  t.equal(await one.ask(budgets).acknowledgeUsage({ gateway, batchIds: [batchId] }), 0);
  await one.pass(DAY_MS);
  matches(t, (await one.ask(budgets).addUsage(usage)).refused, [{ code: 'budget_unknown' }]);
});

onEachBackend('retain expires idle counters only', WANTED, async (one, two, t) => {
  const adjust = (subject: string) =>
    one.ask(budgets).adjust({ ...ADMIN, budget: 'runs', subject, amount: 10 });
  for (const subject of ['idle', 'denied', 'capped']) await adjust(subject);
  await one.ask(budgets).setLimit({ ...ADMIN, budget: 'runs', subject: 'capped', limit: 0 });
  await one.ask(budgets).hold(holdOf('open', item('runs', 1, 'holding')));
  for (let day = 0; day < 4; day += 1) {
    const denied = await two.ask(budgets).hold(holdOf('d', item('runs', 1, 'denied')));
    t.notOk(denied.allowed);
    await one.pass(DAY_MS);
  }
  t.strictSame(await idsOf(one, 'budget-use/runs'), ['capped', 'denied', 'holding']);
  await one.pass(6 * DAY_MS);
  t.strictSame(await idsOf(one, 'budget-use/runs'), ['capped']);
});

onEachBackend('a purge needs no policy, and lifts no cap', WANTED, async (one, two, t) => {
  const adjust = (subject: string) =>
    one.ask(budgets).adjust({ ...ADMIN, budget: 'tree', subject, amount: 5 });
  await adjust('idle');
  await adjust('capped');
  await one.ask(budgets).setLimit({ ...ADMIN, budget: 'tree', subject: 'capped', limit: 7 });
  await one.ask(budgets).hold(holdOf('open', item('tree', 1, 'holding')));
  await one.pass(4 * DAY_MS);
  await adjust('active');
  const { ask } = await one.another(NO_BUDGETS);
  const subjects = await ask(budgets).subjectNames({ budget: 'tree', after: '', limit: 10 });
  const purge = (idleDays: number) =>
    ask(budgets).purge({ ...ADMIN, budget: 'tree', subjects, idleDays });
  matches(t, await purge(5), { purged: 0, kept: 4 });
  matches(t, await purge(2), { purged: 2, kept: 2 });
  t.strictSame(await idsOf(one, 'budget-use/tree'), ['active', 'capped', 'holding']);
  matches(t, await two.ask(budgets).explain(item('tree', 0, 'capped')), { limit: 7, used: 0 });
  matches(t, (await one.recorded()).at(-1), {
    kind: 'budget.purged',
    data: { budget: 'tree', idleDays: 2, purged: 2, first: 'capped', last: 'idle' },
  });
  matches(t, await purge(0), { purged: 1 }, 'a hold that can be settled protects its counter');
});
