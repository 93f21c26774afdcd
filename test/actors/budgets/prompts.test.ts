/** Budgets with `per: prompt`, on both backends. */
import t from 'tap';
import { budgets } from '#actors/budgets/contract.js';
import { PROMPT_IDLE_MS, PROMPTS_MAX } from '#actors/budgets/prompt-usage.js';
import { usageKey } from '#actors/budgets/state.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { containing, matches, throwsWith } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { holdOf, item } from './fixtures/budget-calls.js';

keepAlive(t);

const WANTED = {
  actors: ['budgets'],
  policy: { 'budgets.yaml': 'budgets: [{name: cap, per: prompt, unit: tokens, limit: 100}]' },
} as const;

let serial = 0;

/** Holds far more than the cap. Resolves with the hold's ID, or undefined if it is denied. */
async function begin({ ask }: BackendReplica, prompt: string | undefined, user = 'ann') {
  serial += 1;
  const hold = { ...holdOf(`hold-${serial}`, item('cap', 5_000, user)), prompt };
  return (await ask(budgets).hold(hold)).allowed ? hold.id : undefined;
}

async function settle({ ask }: BackendReplica, hold: string, amount: number, user = 'ann') {
  const records = [{ ...item('cap', amount, user), hold, atMs: Date.now() }];
  await ask(budgets).addUsage({ gateway: 'gw_1', batchId: `batch-${hold}`, records });
}

async function spend(replica: BackendReplica, prompt: string | undefined, amount: number) {
  const hold = await begin(replica, prompt);
  if (hold !== undefined) await settle(replica, hold, amount);
  return hold !== undefined;
}

onEachBackend(
  'a cap counts settled usage, and stops only new calls',
  WANTED,
  async (one, two, t) => {
    const running = await Promise.all([one, two, one].map((replica) => begin(replica, 'first')));
    t.equal(running.filter(Boolean).length, 3, 'holds do not count');
    await settle(two, running[0]!, 99);
    t.ok(await spend(one, 'first', 1), 'one unit is left');
    const denied = await two.ask(budgets).hold({ ...holdOf('x', item('cap', 0)), prompt: 'first' });
    matches(t, denied, { allowed: false, refusedBy: [{ limit: 100, used: 100, resetAtMs: null }] });
    const further = { ...holdOf('further', item('cap', 5_000)), metered: 'continue' } as const;
    matches(
      t,
      await one.ask(budgets).hold(further),
      { allowed: true },
      'a running response continues',
    );
    t.ok(await spend(two, 'second', 10), 'the next prompt has its own counter');
    t.ok(await begin(one, 'first', 'bob'), 'so has another caller with the same ID');
    t.ok(await spend(one, undefined, 1_000), 'a call without an ID skips the cap');
    t.ok(await spend(one, 'second', 10), 'and counts toward no prompt');
    const kinds = (await one.recorded()).map(({ kind }) => kind);
    t.strictSame(kinds, ['budget.refused']);
  },
);

onEachBackend('a caller’s limit applies to all of its prompts', WANTED, async (one, two, t) => {
  await spend(one, 'night', 150);
  t.notOk(await spend(two, 'night', 1));
  const untilMs = Date.now() + 600_000;
  const raise = { budget: 'cap', subject: 'Ann', limit: 200, untilMs };
  await one.ask(budgets).setLimit({ ...raise, reason: 'a test', by: adminParty('root') });
  t.ok(await spend(two, 'night', 1));
  await one.pass(601_000);
  t.notOk(await spend(two, 'night', 1));
});

onEachBackend('counters expire when idle, and are bounded', WANTED, async (one, two, t) => {
  await spend(one, 'idle', 100);
  await spend(one, 'busy', 60);
  await one.pass(PROMPT_IDLE_MS - 60_000);
  await spend(two, 'busy', 60);
  t.notOk(await begin(one, 'idle'));
  await one.pass(120_000);
  t.ok(await begin(two, 'idle'));
  t.notOk(await begin(two, 'busy'));
  const many = Array.from({ length: 2 * PROMPTS_MAX }, (_, index) => `${index}`.padEnd(128, 'x'));
  await Promise.all(many.map((prompt) => begin(one, prompt)));
  const [row] = await one.store.documents([usageKey('cap', 'ann')]);
  t.equal(Object.keys(JSON.parse(row!.body).counts[0].slots).length, PROMPTS_MAX);
  t.ok(row!.body.length < 16_384);
});

t.test('only a cap per prompt has no period', async (t) => {
  const read = (keys: string) => () =>
    settingsOf({ 'budgets.yaml': `budgets: [{name: a, unit: tokens, limit: 1, ${keys}}]` });
  throwsWith(t, read('per: prompt, period: day'), { message: containing('takes no period') });
  throwsWith(t, read('per: user'), { message: containing('period: missing') });
  throwsWith(t, read('per: team, period: day, leadsMayAdd: 1'), {
    message: containing('needs per: user'),
  });
});
