/** A request that reads ahead saves round trips, and still sees all that preceded it. */
import t, { type Test } from 'tap';
import { ActorChannel } from '#runtime/actors/actor-channel.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { actor, actorClients, read } from '#runtime/actors/contract.js';
import { silentLog as log } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import { FRESHNESS_MAX_MS } from '#runtime/streams/freshness.js';
import { readAhead } from '#runtime/streams/read-ahead.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { StoreError } from '#storage/store-error.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import { rejectsWith } from '../fixtures/match.js';
import { keyed } from '../fixtures/postgres/stores.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { ModelStore } from '../simulation/model/model-store.js';

const kills = actor('kills', { threadIndex: 0 }, { list: read<void, string>() });

/** No timer fires, so each catch-up read is a request's. */
async function open(t: Test) {
  const site = { nowMs: 1, reads: 0, isDown: false };
  const schedule = () => ({ cancel: () => undefined });
  const clock: Clock = { ...systemClock, schedule, monotonicMs: () => site.nowMs };
  const random = seededRandom(1);
  const database = new ModelDatabase(clock, random);
  const store = new ModelStore(database, {
    before: () => {
      site.reads += 1;
      if (site.isDown) throw new StoreError('store_unavailable', 'An outage.');
    },
  });
  const definition = streamActor(kills, { store, log } as unknown as StorageEnvironment, () => ({
    follows: ['kills'],
    emptyState: (): unknown[] => [],
    apply: (state, { key }) => void state.push(key),
    reads: { list: (state) => state.join() },
    draft: () => undefined,
    writes: {},
    inspect: () => ({}),
  }));
  const host = new ActorHost([definition], { clock, random, log, onExhausted: () => t.fail() });
  await host.open();
  t.teardown(() => host.close());
  const channel = new ActorChannel(clock, () => false);
  channel.attach({
    close: () => undefined,
    postMessage: (message) => host.receive(message, { postMessage: (to) => channel.receive(to) }),
  });
  const refOf = (name: string) => channel.ref(name);
  const ask = actorClients(refOf);
  const other = new ModelStore(database);
  const kill = async (name: string): Promise<void> => {
    const position = await other.replay(['kills'], () => undefined);
    await other.commit({ streams: ['kills'], position }, () => ({
      appends: [keyed('kills', name)],
    }));
    site.nowMs += 1;
  };
  site.reads = 0;
  const request = () => readAhead({ ask, refOf, clock }, [kills, kills]).ask(kills);
  return { site, kill, request, plain: ask(kills) };
}

t.test('the calls of a request share one read, and the next request has its own', async (t) => {
  const { site, kill, request } = await open(t);
  await kill('ann');
  const first = request();
  t.strictSame([await first.list(), await first.list(), site.reads], ['ann', 'ann', 1]);
  await kill('bob');
  t.strictSame([await request().list(), site.reads], ['ann,bob', 2]);
});

t.test('a plain call is not served from the read of a concurrent request', async (t) => {
  const { kill, request, plain } = await open(t);
  const early = request();
  await early.list();
  await kill('ann');
  t.equal((await Promise.all([early.list(), plain.list()]))[1], 'ann');
});

t.test('a late request reads again', async (t) => {
  const { site, kill, request } = await open(t);
  const late = request();
  await late.list();
  await kill('ann');
  site.nowMs += FRESHNESS_MAX_MS;
  t.equal(await late.list(), 'ann');
});

t.test('a failed read fails its request at once, and ends the use of earlier ones', async (t) => {
  const { site, request } = await open(t);
  const early = request();
  await early.list();
  site.isDown = true;
  await rejectsWith(t, request().list(), { code: 'store_unavailable' });
  t.equal(site.reads, 2);
  await rejectsWith(t, early.list(), { code: 'store_unavailable' });
});
