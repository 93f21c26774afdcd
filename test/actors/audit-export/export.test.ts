/** Forwarding the chain to sinks, on the model store and a simulated clock. */
import t from 'tap';
import { DELIVERY_MAX_MS } from '#actors/audit-export/forwarder.js';
import { sinkStatuses } from '#actors/audit-export/status.js';
import { CodedError } from '#runtime/failure.js';
import { matches } from '../../fixtures/match.js';
import { ExportWorld, LEASE_TTL_MS, Receiver } from './fixtures/exporting-replica.js';

const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
t.comment(`seed ${SEED}`);
const upTo = (seq: number): number[] => Array.from({ length: seq + 1 }, (_, index) => index);
const never = (): Promise<void> => new Promise(() => undefined);

t.test('a sink receives existing and later records once and in order', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(25);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('the chain is delivered', () => receiver.seqs.length === 26);
  t.strictSame(receiver.seqs, upTo(25));
  t.strictSame(
    receiver.batches.map(({ records }) => records.length),
    [10, 10, 6],
    'in batches of at most batchMax',
  );
  await world.chain(3);
  await world.until('the rest is delivered', () => receiver.seqs.length === 29, 5_000);
  t.strictSame(receiver.seqs, upTo(28));
  const texts = receiver.batches.flatMap(({ records }) => records.map(({ text }) => text));
  t.strictSame(
    texts,
    (await world.records()).map(({ text }) => text),
    'byte for byte',
  );
  const cursor = await world.cursor('siem');
  matches(t, cursor, { seq: 28, hash: (await world.records()).at(-1)?.hash, failure: null });
  t.ok(cursor.deliveredAtMs !== null && cursor.deliveredAtMs <= world.clock.wallMs());
  await world.clock.advance(6_000);
  t.strictSame(one.facts().sinks, [{ name: 'siem', lagRecords: 0, delivered: 29, errors: 0 }]);
  await one.stop();
});

t.test('a batch holds at most 1 MiB', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(20, 'x'.repeat(200_000));
  const one = world.replica('one', [receiver.sink('siem', 100)]);
  await world.until('the chain is delivered', () => receiver.seqs.length === 21);
  t.strictSame(receiver.seqs, upTo(20));
  const sizes = receiver.batches.map(({ records }) =>
    records.reduce((bytes, { text }) => bytes + Buffer.byteLength(text), 0),
  );
  t.ok(sizes.every((bytes) => bytes <= 1_048_576) && sizes.length === 4, sizes.join(', '));
  await one.stop();
});

t.test('batches adapt to a receiver’s size limit, and recover after an outage', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  const sink = receiver.sink('siem', 100);
  let recordsMax = 7;
  let rejected = 0;
  const deliver: typeof sink.deliver = async (batch, signal) => {
    if (batch.records.length <= recordsMax) return sink.deliver(batch, signal);
    rejected += 1;
    throw new CodedError('webhook_refused', 'the webhook returned status 413');
  };
  await world.chain(600);
  const one = world.replica('one', [{ ...sink, deliver }]);
  await world.until('the chain is delivered', () => receiver.seqs.length === 601);
  t.strictSame(receiver.seqs, upTo(600));
  t.ok(rejected <= 8, `${rejected} rejections for ${receiver.batches.length} batches`);
  await one.stop();
  recordsMax = 0;
  rejected = 0;
  await world.chain(400);
  const two = world.replica('two', [{ ...sink, deliver }]);
  await world.until('the outage has lasted', () => rejected >= 6);
  recordsMax = 100;
  await world.until('the rest is delivered', () => receiver.seqs.length === 1_001);
  t.equal(receiver.batches.at(-2)?.records.length, 100, 'batches have their full size again');
  await two.stop();
});

t.test('one replica forwards, and all replicas report the same status', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(30);
  const replicas = ['a', 'b', 'c'].map((name) => world.replica(name, [receiver.sink('siem')]));
  await world.until('the chain is delivered', () => receiver.seqs.length >= 31);
  await world.clock.advance(10_000);
  t.strictSame(receiver.seqs, upTo(30), 'no record came twice');
  const leader = replicas.find((replica) => replica.leads('siem'));
  const pendingStatus = Promise.all(replicas.map((replica) => replica.client.sinks()));
  await world.clock.advance(10);
  const answers = await pendingStatus;
  for (const [status] of answers) {
    matches(t, status, { name: 'siem', cursor: 30, head: 30, lagRecords: 0, lagSeconds: 0 });
    t.ok(status?.leader?.startsWith(`${leader?.name}.`), 'the leader is named');
  }
  await Promise.all(replicas.map((replica) => replica.stop()));
});

t.test('a term ends immediately even if a sink hangs, leaving no leader', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  receiver.behave = never;
  await world.chain(3);
  const one = world.replica('one', [receiver.sink('siem')]);
  const two = world.replica('two', [receiver.sink('siem')]);
  await world.until('a delivery is under way', () => receiver.inFlight === 1);
  await Promise.all([one.stop(), two.stop()]);
  t.pass('no time had to pass');
  const statuses = await sinkStatuses(world.store, world.clock, [receiver.sink('siem')]);
  matches(t, statuses, [{ leader: null, cursor: -1, head: 3, lagRecords: 4 }]);
  const third = world.replica('third', [receiver.sink('siem')]);
  await world.clock.advance(10);
  const pendingStatus = third.client.sinks();
  await world.clock.advance(10);
  matches(t, await pendingStatus, [{ leader: /^third\./ }]);
  await third.stop();
});

t.test('a cursor restored during a delivery is not overwritten', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(3);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 4);
  const earlier = world.database.tables.copy();
  await world.chain(3);
  await world.until('all is delivered', () => receiver.seqs.length === 7);
  let respond = (): void => undefined;
  receiver.behave = () =>
    new Promise((resolve) => {
      respond = resolve;
    });
  await world.chain(3);
  await world.until('a delivery is under way', () => receiver.inFlight === 1);
  world.database.tables = earlier;
  receiver.behave = async () => undefined;
  respond();
  await world.until('delivery resumes', () => receiver.seqs.length >= 16);
  t.strictSame(receiver.seqs, [...upTo(9), 4, 5, 6, 7, 8, 9], 'resumed from the restored cursor');
  matches(t, await world.cursor('siem'), { seq: 9, failure: null });
  await one.stop();
});

t.test('forwarding resumes from the cursor after a restart', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(12);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('the chain is delivered', () => receiver.seqs.length === 13);
  await one.stop();
  t.equal(receiver.closed, 1, 'each term reopens the sink');
  await world.chain(12);
  const two = world.replica('two', [receiver.sink('siem')]);
  await world.until('the rest is delivered', () => receiver.seqs.length === 25);
  t.strictSame(receiver.seqs, upTo(24), 'no duplicates');
  await two.stop();
});

t.test('hashicorp/vault#5361: a hanging sink blocks no other sink', async (t) => {
  const world = new ExportWorld(SEED);
  const hanging = new Receiver();
  const healthy = new Receiver();
  hanging.behave = never;
  await world.chain(5);
  const one = world.replica('one', [hanging.sink('deaf'), healthy.sink('well')]);
  await world.until('the other sink has all', () => healthy.seqs.length === 6, 5_000);
  const beganMs = world.clock.monotonicMs();
  for (let round = 0; round < 20; round += 1) {
    await world.chain(1);
    await world.clock.advance(1_000);
    t.strictSame(healthy.seqs, upTo(6 + round), 'the healthy sink gets new records');
  }
  t.equal(world.clock.monotonicMs() - beganMs, 20_000);
  t.equal(hanging.inFlight, 1, 'one delivery is in flight');
  await world.until('the failure is counted', () => (one.facts().sinks[0]?.errors ?? 0) > 1);
  matches(t, await world.cursor('deaf'), { seq: -1, failure: { code: /^sink_(timeout|hangs)$/ } });
  t.equal(hanging.inFlight, 1, 'no second delivery starts');
  await one.stop();
  t.pass('stops despite the hanging sink');
});

t.test('a delivery that times out is aborted and retried', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  let aborted = 0;
  receiver.behave = (_batch, signal) =>
    new Promise((_, reject) => {
      signal.addEventListener('abort', () => {
        aborted += 1;
        reject(new Error('stopped'));
      });
    });
  await world.chain(5);
  const one = world.replica('one', [receiver.sink('siem')]);
  const beganMs = world.clock.monotonicMs();
  await world.until('the delivery is aborted', () => aborted === 1);
  t.ok(world.clock.monotonicMs() - beganMs >= DELIVERY_MAX_MS);
  await world.clock.advance(100);
  matches(t, await world.cursor('siem'), { failure: { code: 'sink_timeout', attempts: 1 } });
  receiver.behave = async () => undefined;
  await world.until('it is delivered', () => receiver.seqs.length === 6);
  t.strictSame(receiver.seqs, upTo(5));
  matches(t, await world.cursor('siem'), { failure: null });
  await one.stop();
});

t.test('retries to a failing sink back off to once a minute', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  const attemptsMs: number[] = [];
  const sizes: number[] = [];
  receiver.behave = async ({ records }) => {
    attemptsMs.push(world.clock.monotonicMs());
    sizes.push(records.length);
    throw new CodedError('webhook_refused', 'it answered 404');
  };
  await world.chain(25);
  const one = world.replica('one', [receiver.sink('siem', 16)]);
  await world.until('15 attempts were made', () => attemptsMs.length === 15, 1_800_000);
  const pauses = attemptsMs.slice(1).map((atMs, index) => atMs - (attemptsMs[index] ?? 0));
  t.ok(pauses.every((ms) => ms >= 250 && ms <= 61_000));
  t.ok((pauses.at(-1) ?? 0) >= 30_000, 'the delay grows');
  t.strictSame(sizes.slice(0, 6), [16, 7, 3, 1, 1, 1], 'retries use smaller batches');
  matches(t, await world.cursor('siem'), {
    failure: { code: 'webhook_refused', message: 'it answered 404' },
  });
  const pendingStatus = one.client.sinks();
  await world.clock.advance(10);
  const [status] = await pendingStatus;
  matches(t, status, { cursor: -1, head: 25, lagRecords: 26, lastDeliveredAtMs: null });
  matches(t, status?.lastError, { code: 'webhook_refused', message: 'it answered 404' });
  t.ok((status?.lastError?.attempts ?? 0) >= 14);
  const failureLogs = one
    .messages()
    .filter((message) => message === 'Delivery to an audit sink failed.');
  t.equal(failureLogs.length, 1, 'logged once');
  receiver.behave = async () => undefined;
  await world.until('it has all', () => receiver.seqs.length === 26);
  t.strictSame(receiver.seqs, upTo(25), 'nothing was skipped');
  await one.stop();
});

t.test('a receiver’s Retry-After delays the next attempt', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  const attemptsMs: number[] = [];
  receiver.behave = async () => {
    attemptsMs.push(world.clock.monotonicMs());
    throw new CodedError('webhook_busy', 'it answered 429', { retryAfterSeconds: 40 });
  };
  await world.chain(1);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('two attempts were made', () => attemptsMs.length === 2, 200_000);
  t.ok((attemptsMs[1] ?? 0) - (attemptsMs[0] ?? 0) >= 40_000);
  await one.stop();
});

t.test('a deposed forwarder cannot move the cursor, and its successor redelivers', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(5);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 6);
  // The lease is lost in storage, but the leader has not noticed and delivers once more.
  let respond = (): void => undefined;
  receiver.behave = () =>
    new Promise((resolve) => {
      respond = resolve;
    });
  await world.chain(4);
  await world.until('a delivery is under way', () => receiver.inFlight === 1);
  const held = world.database.leases.list(world.database.nowMs())[0];
  world.database.leases.forget('audit-export-siem');
  world.database.leases.claim(
    { lease: 'audit-export-siem', holder: 'other' },
    LEASE_TTL_MS,
    world.database.nowMs(),
  );
  t.ok(one.leads('siem'), 'unaware of the lost lease');
  respond();
  await world.until('it was fenced', () => one.fenced > 0, 1_000);
  matches(t, await world.cursor('siem'), { seq: 5 }, 'the cursor is unchanged');
  t.strictSame(receiver.seqs, upTo(9), 'the sink accepted the batch');
  receiver.behave = async () => undefined;
  await world.until('the next term resumes', () => receiver.seqs.length === 14);
  t.strictSame(receiver.seqs, [...upTo(9), 6, 7, 8, 9], 'at least once');
  t.not(held, undefined);
  await one.stop();
});

t.test('nothing is delivered after the term’s local deadline', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(2);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 3);
  // Lease renewals fail, and reading the chain lasts beyond the term's local deadline.
  const cut = new Error('cut off');
  one.hooks = {
    before: async (operation) => {
      if (operation === 'leases') throw cut;
      if (operation === 'evidence') {
        await new Promise<void>((resolve) => world.clock.schedule(resolve, LEASE_TTL_MS));
      }
    },
  };
  await world.chain(2);
  await world.clock.advance(5 * LEASE_TTL_MS);
  t.strictSame(receiver.seqs, upTo(2));
  one.hooks = {};
  await world.until('the next term delivers', () => receiver.seqs.length === 5);
  await one.stop();
});

t.test('a storage outage is retried and does not count as a sink failure', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(2);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 3);
  const { StoreError } = await import('#storage/store-error.js');
  one.hooks = {
    before: (operation) => {
      if (operation === 'commit') throw new StoreError('store_unavailable', 'It is away.');
    },
  };
  await world.chain(2);
  await world.until('it is delivered', () => receiver.kept.length === 5);
  // Long enough for the backoff to reach a minute, if this counted as a sink failure.
  await world.clock.advance(300_000);
  matches(t, await world.cursor('siem'), { seq: 2, failure: null });
  t.equal(one.facts().sinks[0]?.errors, 0);
  one.hooks = {};
  await world.clock.advance(6_000);
  matches(t, await world.cursor('siem'), { seq: 4 });
  t.strictSame(receiver.kept, upTo(4));
  await one.stop();
});

t.test('a commit whose response is lost causes at most a redelivery', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  const one = world.replica('one', [receiver.sink('siem')]);
  let lost = 0;
  one.hooks = {
    after: (operation) => {
      if (operation !== 'commit' || lost === 3) return;
      lost += 1;
      throw new Error('the answer is lost');
    },
  };
  await world.chain(30);
  await world.until('all is delivered', () => receiver.kept.length === 31);
  t.equal(lost, 3);
  t.strictSame(receiver.seqs, upTo(30), 'committed records are not resent');
  await one.stop();
});

t.test('a reopened actor does not forward twice', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(3);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 4);
  let answered = false;
  const ref = one.host.localRef('audit-export');
  ref.ask('nonsense', {}, { answered: () => (answered = true) });
  await world.until('the actor crashed', () => answered);
  await world.chain(20);
  await world.until('all is delivered', () => receiver.seqs.length >= 24);
  await world.clock.advance(5_000);
  t.strictSame(receiver.seqs, upTo(23));
  await one.stop();
});
