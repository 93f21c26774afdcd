/** Minimal reproductions of ordering races in a stream actor. The simulation searches for more. */
import t from 'tap';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import type { StreamBehavior } from '#runtime/streams/stream-behavior.js';
import { StreamHandlers } from '#runtime/streams/stream-handlers.js';
import type { CatchUp, Position } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import type { StorageTypes } from '#storage/writes/storage-types.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { manualClock } from '../fixtures/replicas/device-replica.js';
import { Gate, silentContext } from '../fixtures/replicas/toy-actor.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { type ModelHooks, ModelStore } from '../simulation/model/model-store.js';

keepAlive(t);

/** The newest value of each key. */
const values: StreamBehavior<Map<string, string>, StorageTypes> = {
  follows: ['values'],
  writes: ['values'],
  emptyState: () => new Map(),
  apply: (state, { key, body }) => void state.set(key ?? '', body),
  read: (state) => [...state].map(([key, body]) => `${key}=${body}`).join(' '),
  needs: () => ({}),
  overlay: () => {
    const appends: { stream: string; key: string; body: string }[] = [];
    return {
      decide: (_, payload) => {
        const [key, body] = payload as [string, string];
        if (key === 'refused') throw new TypeError('a bug');
        appends.push({ stream: 'values', key, body });
        return 'set';
      },
      changes: () => ({ appends }),
    };
  },
  inspect: () => ({}),
};

/** Returns one record at a time. */
class PagedDatabase extends ModelDatabase {
  override catchUp(position: Position, limit = 1): CatchUp {
    return super.catchUp(position, limit);
  }
}

async function open(hooks: ModelHooks = {}, paged = false) {
  const random = seededRandom(1);
  const database = new (paged ? PagedDatabase : ModelDatabase)(manualClock(), random);
  const actors = [new ModelStore(database, hooks), new ModelStore(database)].map(
    (store) => new StreamHandlers('values', values, store, silentLog, silentContext),
  );
  for (const actor of actors) await actor.open();
  return { database, actor: actors[0]!, other: actors[1]! };
}
const set = (...pairs: [string, string][]) => pairs.map((payload) => ({ kind: 'set', payload }));

t.test('a catch-up read waits while another is between two pages', async (t) => {
  const gates: Gate[] = [];
  let gated = false;
  const { actor, other } = await open(
    {
      after: (operation) => {
        if (!gated || operation !== 'catchUp') return;
        const gate = new Gate();
        gates.push(gate);
        return gate.opened;
      },
    },
    true,
  );
  gated = true;
  await other.write(set(['a', '1']));
  // Returns a=1, but its response is delayed.
  const slow = actor.refresh();
  await other.write(set(['b', '1'], ['a', '2']));
  // Its first page is b=1, and the cursor passes a=1.
  const paging = actor.refresh();
  const seen = Promise.resolve(slow).then(() => actor.read('all', 0));
  gates[1]!.open();
  await new Promise(setImmediate);
  gates[0]!.open();
  await new Promise(setImmediate);
  for (let page = 2; page < gates.length; page += 1) {
    gates[page]!.open();
    await new Promise(setImmediate);
  }
  await paging;
  t.equal(await seen, 'b=1 a=2', 'waits for the pages, since its records were dropped');
});

t.test('a half-committed batch is never reported as having had no effect', async (t) => {
  let commits = 0;
  const { actor } = await open({
    before: (operation) => {
      if (operation !== 'commit') return;
      commits += 1;
      // The whole batch is rejected, its first half is committed, then the history changes.
      if (commits === 1) throw new StoreError('write_refused', 'not all of it');
      if (commits === 3) throw new StoreError('history_changed', 'restored');
    },
  });
  await rejectsWith(t, actor.write(set(['a', '1'], ['b', '1'])), {
    name: 'MustReopen',
    code: 'outcome_unknown',
  });
});

t.test('a changed history is noticed on a later page, too', async (t) => {
  let pages = 0;
  const { actor, other } = await open(
    {
      before: (operation) => {
        if (operation !== 'catchUp') return;
        pages += 1;
        if (pages === 3) throw new StoreError('history_changed', 'restored');
      },
    },
    true,
  );
  await other.write(set(['a', '1'], ['b', '1'], ['c', '1']));
  await rejectsWith(t, async () => actor.refresh(), { name: 'MustReopen' });
});

t.test('a write that gets its lock after its deadline does not undo a later one', async (t) => {
  const connected = new Gate();
  let nowMs = 0;
  const clock = { ...silentContext.clock, monotonicMs: () => nowMs };
  const { database, other } = await open();
  const before = (operation: string) => (operation === 'commit' ? connected.opened : undefined);
  const store = new ModelStore(database, { before });
  const slow = new StreamHandlers('values', values, store, silentLog, { ...silentContext, clock });
  await slow.open();
  const writing = slow.write([
    { kind: 'set', payload: ['a', 'lifted'], deadlineMs: 100 },
    { kind: 'set', payload: ['b', 'lifted'], deadlineMs: 5_000 },
  ]);
  // The caller times out, and makes a different write on another replica.
  nowMs = 1_000;
  await other.write(set(['a', 'killed']));
  connected.open();
  matches(t, await writing, [{ failure: 'deadline_exceeded' }, 'set']);
  t.equal(slow.read('all', 0), 'a=killed b=lifted');
});

t.test('a view that is between two pages serves no request that has read ahead', async (t) => {
  const seen: boolean[] = [];
  let look = (): unknown => undefined;
  const { actor, other } = await open({ before: () => void look() }, true);
  await other.write(set(['a', '1'], ['b', '1']));
  look = () => seen.push(actor.hasReadSince(0, { kind: 'all', payload: 0 }));
  await actor.refresh();
  t.strictSame(seen.slice(0, 2), [true, false]);
});
