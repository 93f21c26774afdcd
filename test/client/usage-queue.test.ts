/** Reported usage is counted once whatever happens to the requests, or its loss is reported. */
import t, { type Test } from 'tap';
import { BudgetClient, type BudgetsOptions } from '#client/budgets/budget-client.js';
import type { UsageEvent } from '#client/usage/usage-events.js';
import { seededRandom } from '#runtime/random.js';
import type { FastClock } from '../fixtures/fast-clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import {
  type Fault,
  type ScriptedBudgets,
  startScriptedBudgets,
} from '../fixtures/mocks/budgets.js';
import { until } from '../fixtures/replicas/toy-actor.js';
import { steppedClock } from './fixtures/stepped-clock.js';

keepAlive(t);

interface Opened {
  readonly server: ScriptedBudgets;
  readonly budgets: BudgetClient;
  readonly events: UsageEvent[];
  readonly clock: FastClock;
}

async function open(t: Test, options: Partial<BudgetsOptions> = {}): Promise<Opened> {
  const server = await startScriptedBudgets();
  const events: UsageEvent[] = [];
  const clock = steppedClock();
  const given = {
    url: server.url,
    token: 'secret',
    onEvent: (event: UsageEvent) => events.push(event),
    ...options,
  };
  const budgets = new BudgetClient(given, clock, seededRandom(1));
  t.teardown(async () => {
    await budgets.close({ timeoutMs: 0 });
    await server.close();
  });
  return { server, budgets, events, clock };
}

const use = (amount: number, subject = 'ann', budget = 'spend') => ({ budget, subject, amount });

t.test('usage batches are retried under the same ID until counted', async (t) => {
  const { server, budgets, events } = await open(t);
  const faults: Fault[] = [
    'cut',
    'lost',
    { status: 503, body: { code: 'store_unavailable' }, headers: { 'retry-after': '1' } },
    { status: 429 },
    { status: 502 },
    { status: 500, body: { code: 'internal_error' } },
    { status: 200, body: [] },
  ];
  server.fault = (_, attempt) => faults[attempt - 1];
  for (let amount = 1; amount <= 100; amount += 1) budgets.report([use(amount)]);
  t.equal(budgets.counts.waiting, 100);
  t.equal(await budgets.flush({ timeoutMs: 60_000 }), 0);
  t.equal(server.used(), 5_050);
  t.equal(server.batches.size, 1);
  const sent = server.requests.map(({ body }) => JSON.stringify(body));
  t.ok(sent.length >= faults.length, `${sent.length} requests`);
  t.equal(new Set(sent).size, 1, 'retries are identical');
  t.strictSame(budgets.counts, { waiting: 0, counted: 100, refused: 0, lost: 0 });
  t.ok(events.every(({ type }) => type === 'delayed'));
});

t.test('a full batch is sent immediately, and the rest after a second', async (t) => {
  const { server, budgets } = await open(t);
  server.fault = () => ({ status: 503 });
  budgets.report([use(1)]);
  await until(() => server.requests.length > 0);
  server.fault = () => undefined;
  for (let count = 0; count < 2_500; count += 1) budgets.report([use(1)]);
  await until(() => budgets.counts.counted === 2_501);
  t.strictSame([server.used(), budgets.counts.waiting], [2_501, 0]);
  const sizes = [...server.batches.values()].map(({ length }) => length);
  t.ok(sizes.length <= 4 && Math.max(...sizes) <= 1_000, sizes.join(' '));
  const long = '長'.repeat(256);
  for (let count = 0; count < 1_000; count += 1) budgets.settle({ id: long }, [use(1, long)]);
  await budgets.flush();
  t.equal(server.used(long), 1_000);
  const bytes = server.requests.map(({ body }) => Buffer.byteLength(JSON.stringify(body)));
  t.ok(Math.max(...bytes) < 1024 * 1024, 'batches have a byte limit');
});

t.test('flush waits for earlier usage, but not for usage reported meanwhile', async (t) => {
  const { server, budgets } = await open(t);
  server.fault = (_, attempt) => (attempt === 1 ? 'silent' : undefined);
  budgets.report([use(1)]);
  await until(() => server.requests.length === 1);
  budgets.report([use(2)]);
  const options = { timeoutMs: 60_000 };
  const first = budgets.flush(options);
  const second = budgets.flush(options);
  budgets.report([use(4)]);
  t.strictSame([await first, await second].length, 2);
  t.ok(server.used() >= 3, 'concurrent flushes wait for all');
  await until(() => server.used() === 7);
  t.equal(await budgets.flush(), 0);
  server.fault = () => ({ status: 503 });
  budgets.report([use(8)]);
  t.equal(await budgets.flush({ timeoutMs: 500 }), 1, 'returns the pending count on timeout');
});

t.test('flush ends when its usage is counted, without waiting for the timeout', async (t) => {
  const { budgets, clock } = await open(t);
  budgets.report([use(1)]);
  const timeoutAtMs = clock.monotonicMs() + 600_000;
  t.equal(await budgets.flush({ timeoutMs: 600_000 }), 0);
  t.ok(clock.monotonicMs() < timeoutAtMs);
});

t.test('usage of a budget unknown to a replica is retried for 10 minutes', async (t) => {
  const { server, budgets, events, clock } = await open(t);
  budgets.report([use(1), use(2, 'ann', 'new'), use(4)]);
  budgets.settle({ id: 'h' }, [use(8, 'bob', 'never')]);
  t.equal(await budgets.flush(), 2, 'both remain pending');
  t.equal(server.used(), 5);
  server.known.add('new');
  await until(() => server.used() === 7);
  t.strictSame(events, []);
  clock.advance(600_000);
  await until(() => events.length > 0);
  const record = { budget: 'never', subject: 'bob', amount: 8, hold: 'h', at: /Z$/ };
  matches(t, events, [{ type: 'refused', code: 'budget_unknown', record }]);
  t.strictSame(budgets.counts, { waiting: 0, counted: 3, refused: 1, lost: 0 });
  t.ok([...server.batches.keys()].every((id) => id.length <= 256));
});

t.test('usage of an unknown budget cannot crowd out the usage of another', async (t) => {
  const { server, budgets } = await open(t, { waitingBytesMax: 2_000 });
  for (let round = 0; round < 20; round += 1) {
    budgets.report([use(1, 'ann', 'typo'), use(1, 'ann', 'typo'), use(1)]);
    await budgets.flush();
  }
  t.equal(server.used(), 20);
  t.equal(budgets.counts.lost, 0);
  t.ok(budgets.counts.waiting > 0, 'the oldest are still retried');
});

t.test('rejected records are reported, and the rest are counted', async (t) => {
  const { server, budgets, events } = await open(t);
  const late = new Date(0);
  budgets.report([{ ...use(1), at: late }, use(2)]);
  budgets.report([use(4, 'x'.repeat(10_000)), use(8n as never)]);
  server.fault = (_, attempt) => {
    const refused = [
      { index: 0, code: 'time_out_of_range' },
      { index: 7, code: 'no such' },
    ];
    const body = { applied: true, refused, late: ['h'] };
    return attempt === 1 ? { status: 200, body } : undefined;
  };
  await budgets.flush();
  await until(() => events.length === 4);
  matches(t, events, [
    { type: 'refused', code: 'record_invalid', record: { amount: 4 } },
    { type: 'refused', code: 'record_invalid', record: { amount: 8n } },
    { type: 'refused', code: 'time_out_of_range', record: { at: late.toISOString() } },
    { type: 'late', hold: 'h' },
  ]);
  matches(t, budgets.counts, { counted: 1, refused: 3 });
  server.fault = () => ({ status: 422, body: { code: 'validation_failed' } });
  budgets.report([use(16)]);
  await budgets.flush();
  await until(() => events.length === 5);
  matches(t, events[4], { type: 'refused', code: 'validation_failed', record: { amount: 16 } });
});

t.test('the queue is bounded, and overflow is reported and counted', async (t) => {
  const { server, budgets, events } = await open(t, { waitingBytesMax: 1_000 });
  server.fault = () => ({ status: 503 });
  for (let count = 0; count < 100; count += 1) budgets.report([use(1)]);
  const { waiting, lost } = budgets.counts;
  t.ok(waiting > 5 && waiting < 20, `${waiting} wait`);
  t.equal(waiting + lost, 100);
  await until(() => events.filter(({ type }) => type === 'lost').length === lost);
  matches(
    t,
    events.find(({ type }) => type === 'lost'),
    { reason: 'full', record: use(1) },
  );
  server.fault = () => undefined;
  await budgets.flush();
  budgets.report([use(1)]);
  await budgets.flush();
  t.equal(server.used(), waiting + 1, 'capacity is available again');
});

t.test('a permanently failing batch blocks no other', async (t) => {
  const { server, budgets } = await open(t);
  server.fault = () => ({ status: 503 });
  for (let count = 0; count < 1_500; count += 1) budgets.report([use(1)]);
  await until(() => server.requests.length > 0);
  const bad = server.requests[0]!.body.batchId;
  server.fault = () => {
    const { body } = server.requests.at(-1)!;
    return body.batchId === bad ? { status: 500, body: { code: 'internal_error' } } : undefined;
  };
  await until(() => budgets.counts.waiting === 1_000);
  t.equal(server.used(), 500);
});

t.test('usage older than a week is dropped, because it might count twice', async (t) => {
  const { server, budgets, events, clock } = await open(t);
  server.fault = () => 'lost';
  budgets.report([use(1)]);
  await until(() => server.batches.size === 1);
  clock.advance(7 * 86_400_000);
  await until(() => budgets.counts.lost === 1);
  const sent = server.requests.length;
  await until(() => events.some(({ type }) => type === 'lost'));
  matches(t, events.at(-1), { type: 'lost', reason: 'too old', record: use(1) });
  await budgets.flush();
  t.equal(server.requests.length, sent);
});

t.test('close ends a flush that is still waiting', async (t) => {
  const { server, budgets } = await open(t);
  server.fault = () => 'silent';
  budgets.report([use(1)]);
  let isFlushed = false;
  void budgets.flush({ timeoutMs: 600_000 }).then(() => {
    isFlushed = true;
  });
  await budgets.close({ timeoutMs: 0 });
  t.ok(isFlushed);
});

t.test('close sends the remaining usage and reports what it could not send', async (t) => {
  const { server, budgets, events } = await open(t);
  budgets.report([use(1)]);
  const closing = budgets.close();
  const again = budgets.close();
  t.strictSame([await closing, await again], [0, 0]);
  t.equal(server.used(), 1);
  budgets.report([use(2)]);
  await until(() => events.length === 1);
  matches(t, events, [{ type: 'lost', reason: 'closed', record: use(2) }]);
  const other = await open(t);
  other.server.fault = () => 'silent';
  other.budgets.report([use(4), use(8)]);
  t.equal(await other.budgets.close({ timeoutMs: 2_000 }), 2);
  matches(t, other.events, [{ reason: 'closed' }, { reason: 'closed' }]);
  t.strictSame(other.budgets.counts, { waiting: 0, counted: 0, refused: 0, lost: 2 });
});

t.test('a new token is tried as soon as the old one is rejected', async (t) => {
  let token = 'old';
  const { server, budgets, events } = await open(t, { token: () => `${token}\n` });
  budgets.report([use(1)]);
  await budgets.flush();
  const refuseOld = (): { status: number; body: object } | undefined =>
    server.requests.at(-1)?.token === 'Bearer new'
      ? undefined
      : { status: 401, body: { code: 'token_unknown' } };
  server.fault = refuseOld;
  token = 'new';
  budgets.report([use(2)]);
  t.equal(await budgets.flush(), 0);
  t.strictSame([server.used(), events], [3, []]);
  matches(t, await budgets.hold([use(1)]), { allowed: true, isAway: false });
  token = 'old';
  server.fault = () => ({ status: 401, body: { code: 'token_unknown' } });
  budgets.report([use(4)]);
  await until(() => events.length === 1);
  matches(t, events, [{ type: 'delayed', status: 401, reason: 'token_unknown' }]);
  matches(t, await budgets.hold([use(1)], { whenAway: 'allow' }), {
    allowed: false,
    isAway: false,
    problem: 'token_unknown',
  });
});

t.test('a malformed 200 is retried', async (t) => {
  const { server, budgets } = await open(t);
  const bodies = [{ status: 'maintenance' }, [], { applied: true, refused: [null] }];
  server.fault = (_, attempt) => {
    const body = bodies[attempt - 1];
    return body && { status: 200, body };
  };
  budgets.report([use(1)]);
  await budgets.flush({ timeoutMs: 200_000 });
  t.strictSame([server.used(), budgets.counts.counted], [1, 1]);
});

t.test('a record with an object as its subject is rejected before batching', async (t) => {
  const { server, budgets } = await open(t);
  budgets.report([use(1), use(2, JSON.parse('{"__proto__":1}'))]);
  await budgets.flush();
  t.equal(server.requests[0]!.body.records.length, 1, 'a server would reject the whole body');
  matches(t, budgets.counts, { counted: 1, refused: 1 });
});
