import t from 'tap';
import { seededRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { StoreError } from '#storage/store-error.js';
import { modelLinker } from '../fixtures/audit/contract-evidence.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { ModelLeases } from '../simulation/model/model-leases.js';
import { ModelStore } from '../simulation/model/model-store.js';
import { body, codeOf, unkeyed, View } from './contract/view.js';
import { registerStorageContract } from './contract.js';

/** A clock that moves only on `advance`. */
function manualClock(): Clock & { advance(ms: number): void } {
  let nowMs = 1_790_000_000_000;
  return {
    ...systemClock,
    wallMs: () => nowMs,
    advance: (ms) => {
      nowMs += ms;
    },
  };
}

registerStorageContract({
  name: 'model',
  isRestorable: true,
  open: async () => {
    const clock = manualClock();
    const database = new ModelDatabase(clock, seededRandom(1));
    const stores = [new ModelStore(database, {}, modelLinker)];
    return {
      store: stores[0]!,
      another: async () => {
        const store = new ModelStore(database, {}, modelLinker);
        stores.push(store);
        return store;
      },
      leases: () => new ModelLeases(database),
      advance: clock.advance,
      rememberForRestore: async () => {
        const backup = database.takeBackup();
        return async () => database.restore(backup);
      },
      close: async () => void (await Promise.all(stores.map((store) => store.close()))),
    };
  },
});

t.test('model: hooks can fail an operation or lose its response', async (t) => {
  const database = new ModelDatabase(manualClock(), seededRandom(1));
  let faults: { before?: string; after?: string } = {};
  const fail = (code: string | undefined): void => {
    if (code !== undefined) throw new StoreError(code as 'store_unavailable', 'injected');
  };
  const store = new ModelStore(database, {
    before: () => fail(faults.before),
    after: () => fail(faults.after),
  });
  const view = await View.replay(store, ['a']);
  faults = { before: 'store_unavailable' };
  t.equal(await codeOf(() => view.append(unkeyed('a', 1))), 'store_unavailable');
  faults = { after: 'outcome_unknown' };
  t.equal(await codeOf(() => view.append(unkeyed('a', 2))), 'outcome_unknown');
  faults = {};
  t.strictSame(
    (await view.catchUp()).map((record) => record.body),
    [body(2)],
  );
});

t.test('model: a delayed read returns the earlier state; others are synchronous', async (t) => {
  const database = new ModelDatabase(manualClock(), seededRandom(1));
  let release: () => void = () => undefined;
  const slow = new ModelStore(database, {
    after: (operation) =>
      operation === 'catchUp'
        ? new Promise<void>((resolve) => {
            release = resolve;
          })
        : undefined,
  });
  const view = await View.replay(new ModelStore(database), ['a']);
  const old = slow.catchUp(view.position);
  await view.append(unkeyed('a', 1));
  release();
  t.strictSame((await old).records, []);
  t.notOk(view.store.catchUp(view.position) instanceof Promise);
});
