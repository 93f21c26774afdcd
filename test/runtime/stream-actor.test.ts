import t from 'tap';
import { MustReopen } from '#runtime/actors/actor.js';
import { CodedError, isFailure } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import { READ_LEASE_MS } from '#runtime/streams/freshness.js';
import type { StreamBehavior } from '#runtime/streams/stream-behavior.js';
import { StreamHandlers } from '#runtime/streams/stream-handlers.js';
import { systemClock } from '#runtime/time/clock.js';
import { StoreError } from '#storage/store-error.js';
import type { StorageTypes } from '#storage/writes/storage-types.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { manualClock } from '../fixtures/replicas/device-replica.js';
import { Gate, silentContext } from '../fixtures/replicas/toy-actor.js';
import { putValue } from '../fixtures/stored-values.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { type ModelHooks, ModelStore } from '../simulation/model/model-store.js';

keepAlive(t);

/** A list of words, in stream order. */
const words: StreamBehavior<string[], StorageTypes> = {
  follows: ['words'],
  writes: ['words'],
  emptyState: () => [],
  apply: (state, record) => {
    if (record.body === 'unreadable') throw new StoreError('incompatible', 'unreadable');
    state.push(record.body);
  },
  read: (state) => state.join(' '),
  needs: () => ({}),
  revokes: (kind) => kind === 'forbid',
  overlay: (state) => {
    const written: string[] = [];
    return {
      decide: (_, payload) => {
        const word = payload as string;
        if (word === 'bug') throw new TypeError('a bug');
        if (state.includes(word) || written.includes(word)) throw new CodedError('said', 'said');
        written.push(word);
        return state.length + written.length;
      },
      changes: () => ({
        appends: written.map((body) => ({ stream: 'words', key: null, body })),
        ...(written.includes('refused') ? { kv: [put('taken')] } : {}),
      }),
    };
  },
  inspect: () => ({}),
};
const put = (key: string) => ({ op: 'add', key, value: '', expiresAtMs: null }) as const;

async function open(hooks: ModelHooks = {}) {
  const clock = manualClock();
  const database = new ModelDatabase(clock, seededRandom(1));
  const store = new ModelStore(database, hooks);
  const another = new ModelStore(database);
  await putValue(another, 'taken', '');
  const actors = [store, another].map(
    (own) =>
      new StreamHandlers<string[], StorageTypes>('words', words, own, silentLog, silentContext),
  );
  for (const actor of actors) await actor.open();
  return { database, actor: actors[0]!, other: actors[1]! };
}
const say = (...written: string[]) => written.map((payload) => ({ kind: 'say', payload }));

t.test('a batch is decided in order on top of others’ commits, and applied once', async (t) => {
  const { actor, other } = await open();
  t.strictSame(await other.write(say('one')), [1]);
  const answers = await actor.write(say('one', 'two', 'two', 'three'));
  t.ok(isFailure(answers[0]) && isFailure(answers[2]), 'duplicates, earlier and in-batch');
  t.strictSame([answers[1], answers[3]], [2, 3]);
  t.equal(actor.read('all', 0), 'one two three');
  await other.refresh();
  t.equal(other.read('all', 0), 'one two three');
  await actor.refresh();
  t.equal(actor.read('all', 0), 'one two three', 'its own records are not applied twice');
});

t.test('a catch-up that returns after a commit moved the cursor changes nothing', async (t) => {
  const gate = new Gate();
  let held = false;
  const { actor, other } = await open({
    after: (operation) => {
      if (operation !== 'catchUp' || !held) return;
      held = false;
      return gate.opened;
    },
  });
  await other.write(say('one'));
  held = true;
  const slow = actor.refresh();
  await actor.write(say('two'));
  t.equal(actor.read('all', 0), 'one two');
  gate.open();
  await slow;
  t.equal(actor.read('all', 0), 'one two', 'not reapplied or rolled back');
  await other.write(say('three'));
  await actor.refresh();
  t.equal(actor.read('all', 0), 'one two three');
});

t.test('a revoking write returns only after all read leases have expired', async (t) => {
  const { actor } = await open();
  const forbid = (payload: string) => ({ kind: 'forbid', payload });
  const beganMs = systemClock.monotonicMs();
  const answers = await actor.write([...say('one'), forbid('two'), forbid('one')]);
  t.equal(answers[0], 1, 'others return immediately');
  t.ok(isFailure(answers[2]), 'a failure returns immediately');
  t.ok(answers[1] instanceof Promise);
  t.equal(await answers[1], 2);
  const tookMs = systemClock.monotonicMs() - beganMs;
  t.ok(tookMs > READ_LEASE_MS, `${tookMs} ms outlasts an earlier read lease`);
});

t.test('the decisions of a failed commit are discarded', async (t) => {
  let failing = false;
  const { actor } = await open({
    before: (operation) => {
      if (failing && operation === 'commit') throw new StoreError('store_unavailable', 'gone');
    },
  });
  failing = true;
  matches(t, await actor.write(say('one', 'two')), [
    { failure: 'store_unavailable' },
    { failure: 'store_unavailable' },
  ]);
  failing = false;
  t.equal(actor.read('all', 0), '');
  t.strictSame(await actor.write(say('one')), [1]);
});

t.test('the next catch-up resolves an unknown outcome', async (t) => {
  let losing = false;
  const { actor } = await open({
    after: (operation) => {
      if (losing && operation === 'commit') throw new StoreError('outcome_unknown', 'lost');
    },
  });
  losing = true;
  matches(t, await actor.write(say('one')), [{ failure: 'outcome_unknown' }]);
  t.equal(actor.read('all', 0), '', 'not applied speculatively');
  await actor.refresh();
  t.equal(actor.read('all', 0), 'one');
});

t.test('a rejected write, or a bug in its decision, fails only that write', async (t) => {
  const { actor } = await open();
  const answers = await actor.write(say('one', 'refused', 'two', 'bug', 'three'));
  matches(t, answers[1], { failure: 'internal_error' });
  matches(t, answers[3], { failure: 'internal_error' });
  t.strictSame([answers[0], answers[2], answers[4]], [1, 2, 3]);
  t.equal(actor.read('all', 0), 'one two three');
});

t.test('a changed history triggers a replay and a new epoch for all replicas', async (t) => {
  const { database, actor, other } = await open();
  await actor.write(say('one'));
  const backup = database.takeBackup();
  await actor.write(say('two', 'three'));
  database.restore(backup);
  await rejectsWith(t, async () => actor.refresh(), MustReopen);
  await rejectsWith(t, async () => other.refresh(), MustReopen);
  await actor.open();
  t.equal(actor.read('all', 0), 'one');
});

t.test('a record that this binary cannot read invalidates the view', async (t) => {
  const { actor, other } = await open();
  const own = other.write(say('unreadable'));
  await rejectsWith(t, own, { name: 'MustReopen', code: 'outcome_unknown' }, 'it was committed');
  await rejectsWith(t, async () => actor.refresh(), MustReopen);
  await rejectsWith(t, actor.open(), { code: 'incompatible' });
});
