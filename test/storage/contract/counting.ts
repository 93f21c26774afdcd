/** Contract: counters outside a unit of work, which the failed-authentication limiter uses. */
import t from 'tap';
import type { Counted, Store } from '#storage/store.js';
import type { ContractBackend } from '../contract.js';
import { contend, LIFE_MS, outlive, storeTimeMs, View } from './view.js';

const forever = null;

async function countOne(store: Store, key: string, ttlMs: number | null): Promise<Counted> {
  return (await store.count([{ key, delta: 1, ttlMs }])).get(key)!;
}

export function registerCounting(backend: ContractBackend): void {
  registerCounts(backend);
  registerConcurrentCounts(backend);
}

function registerCounts(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: a count returns the new value and its expiry`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const { store } = opened;
    const other = await opened.another();
    t.equal((await store.count([])).size, 0);
    const beforeMs = await storeTimeMs(store);
    const first = await store.count([
      { key: 'b', delta: 2, ttlMs: 60_000 },
      { key: 'a', delta: 1, ttlMs: forever },
    ]);
    const afterMs = await storeTimeMs(store);
    t.strictSame(first.get('a'), { value: 1, expiresAtMs: null });
    const endMs = first.get('b')!.expiresAtMs!;
    t.ok(endMs >= beforeMs + 60_000 - 1 && endMs <= afterMs + 60_000 + 1, 'on the storage clock');
    t.strictSame(
      await other.count([
        { key: 'a', delta: 5, ttlMs: 1 },
        { key: 'b', delta: -1, ttlMs: forever },
        { key: 'c', delta: 0, ttlMs: forever },
      ]),
      new Map([
        ['a', { value: 6, expiresAtMs: null }],
        ['b', { value: 1, expiresAtMs: endMs }],
        ['c', { value: 0, expiresAtMs: null }],
      ]),
      'a live counter keeps its expiry',
    );
    t.strictSame(
      await store.counters(['a', 'b', 'c']),
      new Map([
        ['a', 6],
        ['b', 1],
        ['c', 0],
      ]),
    );
  });

  t.test(`${name}: counts of one key add up, and the first sets the expiry`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const { store } = opened;
    const counted = await store.count([
      { key: 'k', delta: 1, ttlMs: forever },
      { key: 'l', delta: 1, ttlMs: forever },
      { key: 'k', delta: 3, ttlMs: 1 },
    ]);
    t.strictSame(
      counted,
      new Map([
        ['k', { value: 4, expiresAtMs: null }],
        ['l', { value: 1, expiresAtMs: null }],
      ]),
    );
  });

  t.test(`${name}: a count after expiry restarts with a new expiry`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const { store } = opened;
    const first = await countOne(store, 'k', LIFE_MS);
    const second = await countOne(store, 'k', LIFE_MS * 50);
    t.strictSame(second, { value: 2, expiresAtMs: first.expiresAtMs });
    await outlive(opened);
    const restarted = await countOne(store, 'k', LIFE_MS * 50);
    t.equal(restarted.value, 1);
    t.ok(restarted.expiresAtMs! >= first.expiresAtMs! + LIFE_MS * 49);
    t.equal((await countOne(store, 'k', 1)).value, 2);
  });

  t.test(`${name}: counts in and outside a unit of work share one counter`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const { store } = opened;
    await countOne(store, 'k', forever);
    const view = await View.replay(store, []);
    await view.commit({}, () => ({ counters: [{ key: 'k', delta: 4, expiresAtMs: forever }] }));
    t.strictSame(await countOne(store, 'k', 1), { value: 6, expiresAtMs: null });
  });
}

function registerConcurrentCounts(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: concurrent counts each get a distinct value`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const stores = [opened.store, await opened.another()];
    const keys = Array.from({ length: 40 }, (_, i) => `k${i}`);
    const all = await contend(20, (i) => {
      const order = i % 3 === 0 ? keys : keys.toReversed();
      return stores[i % 2]!.count(order.map((key) => ({ key, delta: 1, ttlMs: 60_000 })));
    });
    const expected = Array.from({ length: 20 }, (_, i) => i + 1);
    for (const key of keys) {
      const values = all.map((counted) => counted.get(key)!.value).sort((a, b) => a - b);
      t.strictSame(values, expected, key);
    }
    t.equal(new Set(all.map((counted) => counted.get('k0')!.expiresAtMs)).size, 1, 'one expiry');
  });

  t.test(`${name}: concurrent counts at the moment of expiry are never lost`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const stores = [opened.store, await opened.another()];
    const ended = new Map<number, number[]>();
    const count = async (store: Store): Promise<void> => {
      for (let i = 0; i < 60; i += 1) {
        const { value, expiresAtMs } = await countOne(store, 'k', 15);
        ended.set(expiresAtMs!, [...(ended.get(expiresAtMs!) ?? []), value]);
        await opened.advance?.(1);
      }
    };
    await Promise.all(Array.from({ length: 8 }, (_, i) => count(stores[i % 2]!)));
    t.ok(ended.size > 1, `${ended.size} successive counters`);
    for (const [endMs, values] of ended) {
      t.strictSame(
        values.sort((a, b) => a - b),
        values.map((_, i) => i + 1),
        `the counter that expired at ${endMs}`,
      );
    }
    t.equal([...ended.values()].flat().length, 8 * 60);
  });
}
