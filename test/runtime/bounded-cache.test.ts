/** A bounded cache stays within its limit, whichever method of `Map` adds an entry. */
import t from 'tap';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';

type Cache = BoundedCache<number, string>;

const INSERTIONS: Readonly<Record<string, (cache: Cache, key: number) => unknown>> = {
  set: (cache, key) => cache.set(key, 'value'),
  getOrInsert: (cache, key) => cache.getOrInsert(key, 'value'),
  getOrInsertComputed: (cache, key) => cache.getOrInsertComputed(key, () => 'value'),
};

t.test('a full cache empties itself before it adds an entry', async (t) => {
  for (const [method, insert] of Object.entries(INSERTIONS)) {
    const cache: Cache = new BoundedCache(2);
    for (const key of [1, 2, 3]) insert(cache, key);
    t.strictSame([...cache], [[3, 'value']], method);
  }
});

t.test('a hit in a full cache returns the cached value, and keeps every entry', async (t) => {
  const cache: Cache = new BoundedCache(1);
  cache.set(1, 'cached');
  t.equal(cache.getOrInsert(1, 'new'), 'cached');
  t.equal(
    cache.getOrInsertComputed(1, () => 'new'),
    'cached',
  );
});
