/** An actor's behavior after a commit, and its scheduled work. */
import t, { type Test } from 'tap';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { CodedError } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import type { StreamBehavior } from '#runtime/streams/stream-behavior.js';
import { StreamHandlers } from '#runtime/streams/stream-handlers.js';
import { delay } from '#runtime/time/clock.js';
import { StoreError } from '#storage/store-error.js';
import type { StorageTypes } from '#storage/writes/storage-types.js';
import { CapturedLog } from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';
import { callActor, Gate, openToy } from '../fixtures/replicas/toy-actor.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { ModelStore } from '../simulation/model/model-store.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

type Behavior = StreamBehavior<string[], StorageTypes>;

const words: Behavior = {
  follows: ['words'],
  writes: ['words'],
  emptyState: () => [],
  apply: (state, record) => void state.push(record.body),
  read: (state) => state.join(' '),
  needs: () => ({}),
  overlay: () => {
    const written: string[] = [];
    return {
      decide: (_, payload) => {
        if (payload === 'refused') throw new CodedError('said', 'refused');
        return written.push(String(payload));
      },
      changes: () => ({ appends: written.map((body) => ({ stream: 'words', key: null, body })) }),
    };
  },
  inspect: () => ({}),
};

/** A host on a simulated clock. `commits` counts the commits requested from the store. */
async function open(t: Test, behavior: Partial<Behavior>) {
  const clock = new SimulatedClock();
  const database = new ModelDatabase(clock, seededRandom(1));
  const faults = { commit: undefined as StoreError | undefined, slowMs: 0 };
  let commits = 0;
  const store = new ModelStore(database, {
    before: (operation) => {
      if (operation !== 'commit') return undefined;
      commits += 1;
      if (faults.commit !== undefined) throw faults.commit;
      return faults.slowMs === 0 ? undefined : delay(clock, faults.slowMs);
    },
  });
  const log = new CapturedLog();
  const definition = {
    name: 'words',
    isWrite: (kind: string) => kind === 'say',
    create: (context: ConstructorParameters<typeof StreamHandlers>[4]) =>
      new StreamHandlers<string[], StorageTypes>(
        'words',
        { ...words, ...behavior },
        store,
        log,
        context,
      ),
  };
  const environment = { clock, random: seededRandom(1), log: silentLog };
  const host = new ActorHost([definition], { ...environment, onExhausted: () => undefined });
  await host.open();
  t.teardown(() => host.close());
  const ref = host.localRef('words');
  const ask = async (kind: string, ...payloads: unknown[]): Promise<unknown[]> => {
    const answers: unknown[] = [];
    for (const payload of payloads) {
      void callActor(ref, kind, payload).then((answer) => answers.push(answer));
    }
    await clock.runUntil(() => answers.length === payloads.length, 1_000);
    return answers;
  };
  return { host, ask, clock, log, faults, commits: () => commits };
}

t.test('a commit is not repeated when its broadcast fails', async (t) => {
  let failing = false;
  const { ask, clock, commits } = await open(t, {
    broadcast: () => {
      if (failing) throw new TypeError('a bug');
    },
  });
  failing = true;
  matches(t, await ask('say', 'one', 'two'), [
    { failure: 'outcome_unknown' },
    { failure: 'outcome_unknown' },
  ]);
  failing = false;
  await clock.advance(1_000);
  t.strictSame(await ask('all', 0), ['one two'], 'once each');
  t.equal(commits(), 1);
});

t.test('scheduled work runs serially in the write queue and reports failures', async (t) => {
  const due = (state: string[]) => (state.includes('due') ? [] : [{ kind: 'say', payload: 'due' }]);
  const { host, ask, clock, log, faults, commits } = await open(t, { due });
  faults.commit = new StoreError('store_unavailable', 'gone');
  await clock.advance(5_500);
  t.equal(commits(), 5, 'with each round of background work');
  const warnings = log.lines.filter(({ level }) => level === 'warn');
  t.equal(warnings.length, 5);
  matches(t, warnings[0], { kind: 'say', message: /scheduled write/ });
  Object.assign(faults, { commit: undefined, slowMs: 2_500 });
  await clock.advance(5_000);
  t.strictSame(await ask('all', 0), ['due']);
  t.equal(commits(), 6, 'no overlapping or repeated commit');
  const [snapshot] = host.snapshots();
  t.equal(snapshot?.commits, 6, 'counted like other writes');
});

t.test('a drain waits for an asynchronous read', async (t) => {
  const gate = new Gate();
  const { host, ref } = await openToy({ read: () => gate.opened.then(() => 'late') });
  t.teardown(() => host.close());
  const answer = callActor(ref, 'slow', 0);
  let drained = false;
  const draining = host.drained().then(() => {
    drained = true;
  });
  for (let turn = 0; turn < 20; turn += 1) await new Promise(setImmediate);
  t.equal(drained, false);
  gate.open();
  t.equal(await answer, 'late');
  await draining;
});
