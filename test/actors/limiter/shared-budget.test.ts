/** N replicas on one store grant one budget, and at most N budgets if storage fails. */
import t from 'tap';
import { SHARED_KEYS_PER_SECOND_MAX, STORE_WAIT_MAX_MS } from '#actors/limiter/shared-budget.js';
import { FAILURE_WINDOW_MS } from '#actors/limiter/state.js';
import { isFailure } from '#runtime/failure.js';
import { StoreError } from '#storage/store-error.js';
import { matches } from '../../fixtures/match.js';
import {
  ADDRESS,
  type LimiterReplica,
  type Outcome,
  openLimiters,
} from './fixtures/limiter-replica.js';

type Two = [LimiterReplica, LimiterReplica];
type Three = [LimiterReplica, LimiterReplica, LimiterReplica];

const failAsUnavailable = (): never => {
  throw new StoreError('store_unavailable', 'The database is away.');
};

function countWithinBudget(outcomes: readonly Outcome[]): number {
  return outcomes.filter((outcome) => outcome === 'in budget').length;
}

t.test('ten failures are within the budget, then the address waits for a minute', async (t) => {
  const { clock, replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  for (let i = 1; i <= 10; i += 1) t.equal(await replica.fail(), 'in budget', `failure ${i}`);
  t.equal(await replica.fail(), 60);
  await clock.advance(25_500);
  t.equal(await replica.fail(), 35, 'remaining time, rounded up');
  matches(t, replica.facts, { blocked: 1, tracked: 1, failures: { device: 12, admin: 0 } });
  await clock.advance(35_000);
  matches(t, replica.facts, { blocked: 0, tracked: 0 });
  t.equal(await replica.withinBudget(20), 10, 'the budget is reset');
});

t.test('each address and each class has a budget of its own', async (t) => {
  const { replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  t.equal(await replica.withinBudget(12), 10);
  t.equal(await replica.fail('192.0.2.2'), 'in budget');
  for (const other of ['enrolment', 'gateway', 'admin'] as const) {
    t.equal(await replica.fail(ADDRESS, other), 'in budget', other);
  }
  t.ok(Number(await replica.fail()) > 0);
});

t.test('one address on three replicas has one budget, and costs few writes', async (t) => {
  const { replicas, close } = await openLimiters(3);
  t.teardown(close);
  let within = 0;
  for (let i = 0; i < 60; i += 1) {
    if ((await replicas[i % 3]!.fail()) === 'in budget') within += 1;
  }
  t.equal(within, 10);
  const writes = replicas.reduce((sum, { keysWritten }) => sum + keysWritten, 0);
  t.ok(writes <= 10 + 3, `${writes} writes`);
  t.ok(replicas.every(({ facts }) => facts.blocked === 1));
});

t.test('simultaneous failures use one statement, and ten are within the budget', async (t) => {
  const { replicas, close } = await openLimiters(3);
  t.teardown(close);
  const [a, b, c] = replicas as Three;
  const times = Array.from({ length: 30 }, () => ADDRESS);
  const outcomes = await Promise.all([a.failAll(times), b.failAll(times), c.failAll(times)]);
  t.equal(countWithinBudget(outcomes.flat()), 10);
  for (const { written } of replicas) {
    t.strictSame(
      written.map((counts) => counts.map(({ delta }) => delta)),
      [[10]],
      'no more than the burst is counted',
    );
  }
});

t.test('a batch gets only the budget that other replicas have left', async (t) => {
  const { replicas, close } = await openLimiters(2);
  t.teardown(close);
  const [a, b] = replicas as Two;
  t.equal(await a.withinBudget(7), 7);
  const outcomes = await b.failAll(Array.from({ length: 6 }, () => ADDRESS));
  t.strictSame(outcomes, ['in budget', 'in budget', 'in budget', 60, 60, 60]);
});

t.test('a replica that has not seen the address blocks it at its next failure', async (t) => {
  const { clock, replicas, close } = await openLimiters(2);
  t.teardown(close);
  const [a, b] = replicas as Two;
  t.equal(await a.withinBudget(10), 10);
  await clock.advance(30_000);
  t.equal(await b.fail(), 60, 'blocked for a full minute');
  await clock.advance(30_000);
  t.equal(await b.fail(), 30);
  t.equal(await a.fail(), 'in budget', 'the first replica’s block has expired');
});

t.test('a blocked address is rejected from memory, even while storage hangs', async (t) => {
  const { clock, replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  await replica.withinBudget(10);
  const { length } = replica.written;
  t.equal(await replica.withinBudget(100), 0);
  t.equal(replica.written.length, length, 'nothing is written');
  replica.before = () => new Promise(() => undefined);
  const other = replica.send(['192.0.2.2']);
  const beganMs = clock.monotonicMs();
  t.ok(Number(await replica.fail()) > 0);
  t.ok(clock.monotonicMs() - beganMs < 10, 'immediately');
  t.equal(other.size, 0, 'while the other still waits');
  t.ok(await clock.runUntil(() => other.size === 1, STORE_WAIT_MAX_MS + 10));
});

t.test('failures at the end of a window are not erased by those of the next', async (t) => {
  const { clock, replicas, close } = await openLimiters(3);
  t.teardown(close);
  const [a, b, c] = replicas as Three;
  t.equal(await a.withinBudget(4), 4);
  await clock.advance(FAILURE_WINDOW_MS - 50);
  t.equal(await b.withinBudget(5), 5, 'nine in the window');
  await clock.advance(50);
  const together = await Promise.all(
    [a, b, c].map((replica) => replica.failAll([ADDRESS, ADDRESS])),
  );
  t.equal(countWithinBudget(together.flat()), 6, 'six in the next');
  t.equal(await c.withinBudget(20), 4, 'four remain');
});

t.test('in a storage outage, each replica uses its own budget and logs it once', async (t) => {
  const { clock, replicas, close } = await openLimiters(2);
  t.teardown(close);
  const [a, b] = replicas as Two;
  for (const replica of replicas) replica.before = failAsUnavailable;
  t.equal(await a.withinBudget(30), 10);
  t.equal(await b.withinBudget(30), 10);
  for (let second = 0; second < 10; second += 1) {
    await clock.advance(1_000);
    t.equal(await a.fail(`192.0.2.${100 + second}`), 'in budget');
  }
  t.equal(a.log.lines.filter(({ level }) => level === 'warn').length, 1);
  t.match(a.log.text(), /The database is away/);
  t.ok(a.facts.storeErrors > 1 && a.facts.storeErrors <= 11);
  t.ok(a.facts.writesDropped >= 9, 'writes are skipped after an error');
  for (const replica of replicas) replica.before = () => undefined;
  await clock.advance(60_000);
  let within = 0;
  for (let i = 0; i < 30; i += 1) {
    if ((await replicas[i % 2]!.fail()) === 'in budget') within += 1;
  }
  t.equal(within, 10, 'shared again');
  t.equal(a.log.lines.filter(({ level }) => level === 'info').length, 1);
});

t.test('slow storage causes only a short delay, and its late response still blocks', async (t) => {
  const { clock, replicas, close } = await openLimiters(2);
  t.teardown(close);
  const [a, b] = replicas as Two;
  t.equal(await a.withinBudget(10), 10);
  let respond = (): void => undefined;
  b.before = () => new Promise((resolve) => (respond = resolve));
  const beganMs = clock.monotonicMs();
  t.equal(await b.fail(), 'in budget', 'by the local count');
  t.ok(clock.monotonicMs() - beganMs <= STORE_WAIT_MAX_MS + 1);
  t.equal(await b.fail(), 'in budget');
  t.ok(clock.monotonicMs() - beganMs <= STORE_WAIT_MAX_MS + 2, 'the second does not wait at all');
  await clock.advance(5_000);
  t.equal(await b.fail(), 'in budget');
  t.equal(b.written.length, 1, 'no concurrent calls');
  respond();
  await clock.advance(1);
  t.equal(await b.fail(), 60);
  matches(t, b.facts, { storeErrors: 1, writesDropped: 2, blocked: 1 });
});

t.test('a call that times out and then fails counts as one error', async (t) => {
  const { clock, replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  let fail = (_: Error): void => undefined;
  replica.before = () => new Promise((_, reject) => (fail = reject));
  await replica.fail();
  fail(new StoreError('outcome_unknown', 'lost'));
  await clock.advance(2_000);
  t.equal(replica.facts.storeErrors, 1);
  replica.before = () => undefined;
  await replica.fail();
  t.equal(replica.written.length, 2, 'storage is retried');
});

t.test('storage writes for a flood of new addresses are capped', async (t) => {
  const { clock, replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  const beganMs = clock.monotonicMs();
  for (let batch = 0; batch < 25; batch += 1) {
    const addresses = Array.from({ length: 400 }, (_, i) => `2001:db8:${batch}:${i}::/64`);
    t.equal(countWithinBudget(await replica.failAll(addresses)), 400, 'local budgets apply');
    await clock.advance(100);
  }
  const seconds = (clock.monotonicMs() - beganMs) / 1000;
  t.ok(replica.keysWritten <= SHARED_KEYS_PER_SECOND_MAX * (seconds + 1), `in ${seconds} s`);
  t.ok(replica.keysWritten > SHARED_KEYS_PER_SECOND_MAX, 'writes continue up to the cap');
  t.equal(replica.facts.writesDropped, 10_000 - replica.keysWritten);
  t.ok(
    replica.written.every((counts) => counts.length <= 512),
    'in bounded statements',
  );
  await clock.advance(60_000);
  t.equal(await replica.withinBudget(20), 10);
});

t.test('above the cap one address still has no more than its local budget', async (t) => {
  const { replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  const flood = Array.from({ length: 4_000 }, (_, i) => `2001:db8:0:${i}::/64`);
  const attempts = Array.from({ length: 100 }, () => ADDRESS);
  const outcomes = await replica.failAll([...flood, ...attempts]);
  t.equal(countWithinBudget(outcomes.slice(flood.length)), 10);
});

t.test('a restart loses the local counts but not the shared ones', async (t) => {
  const { clock, replicas, close } = await openLimiters(1);
  t.teardown(close);
  const [replica] = replicas as [LimiterReplica];
  t.equal(await replica.withinBudget(11), 10);
  const codes: string[] = [];
  replica.host.localRef('limiter').ask('nonsense', null, {
    answered: (answer) => codes.push(isFailure(answer) ? answer.failure : 'answered'),
  });
  await clock.advance(5_000);
  t.strictSame(codes, ['actor_restarted']);
  t.equal(replica.facts.tracked, 0);
  t.equal(await replica.fail(), 60);
});
