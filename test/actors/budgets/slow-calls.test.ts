/** A call that outlasts a rolling period counts toward it once. */
import { budgets } from '#actors/budgets/contract.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';
import { holdOf, item, useOf } from './fixtures/budget-calls.js';

const HOUR_MS = 3_600_000;
const WANTED = {
  actors: ['budgets'],
  policy: {
    'budgets.yaml': `budgets:
      - {name: rate, unit: tokens, period: 1h, limit: 100}
      - {name: daily, unit: tokens, period: day, limit: 100}`,
  },
} as const;

/** Holds 10 tokens, and returns a function that reports the call's usage after some time. */
async function begin(one: BackendReplica, budget: string) {
  const hold = holdOf('slow', item(budget, 10));
  const made = await one.ask(budgets).hold(hold);
  let atMs = (made.allowed ? made.expiresAtMs : 0) - hold.ttlMs;
  return async (batchId: string, amount: number, afterMs = 0) => {
    await one.pass(afterMs);
    atMs += afterMs;
    const records = [{ ...item(budget, amount), hold: hold.id, atMs }];
    await one.ask(budgets).addUsage({ gateway: hold.gateway, batchId, records });
  };
}

onEachBackend('usage beyond an expired hold blocks the next calls', WANTED, async (one, two, t) => {
  const report = await begin(one, 'rate');
  await report('first', 160, 1.1 * HOUR_MS);
  await report('first', 160);
  t.strictSame(await useOf(two, 'rate'), [150, 0], 'the hold has already counted for an hour');
  t.equal((await two.ask(budgets).hold(holdOf('next', item('rate', 1)))).allowed, false);
  await report('second', 7);
  t.strictSame(await useOf(two, 'rate'), [157, 0], 'a later record is all beyond the hold');
  const { days } = await two.ask(budgets).history({ budget: 'rate', subject: 'ann' });
  t.equal(
    days.reduce((sum, { used }) => sum + (used ?? 0), 0),
    167,
  );
  await one.pass(1.1 * HOUR_MS);
  t.strictSame(await useOf(two, 'rate'), [0, 0]);
});

onEachBackend('usage beyond a hold counts for a whole period', WANTED, async (one, two, t) => {
  const report = await begin(one, 'rate');
  await report('first', 60, 0.9 * HOUR_MS);
  t.strictSame(await useOf(two, 'rate'), [60, 0]);
  await one.pass(0.9 * HOUR_MS);
  t.strictSame(await useOf(two, 'rate'), [50, 0]);
});

onEachBackend('usage within an expired hold does not count again', WANTED, async (one, two, t) => {
  const report = await begin(one, 'rate');
  await report('first', 10, 1.1 * HOUR_MS);
  t.strictSame(await useOf(two, 'rate'), [0, 0]);
});

onEachBackend('a slow call belongs to the day on which it began', WANTED, async (one, two, t) => {
  const report = await begin(one, 'daily');
  await report('first', 160, 24 * HOUR_MS);
  t.strictSame(await useOf(two, 'daily'), [0, 0]);
});
