/** The limiter's map, compared with a plain list, and its cost when full. */
import t from 'tap';
import { type Aging, AgingMap } from '#actors/limiter/aging-map.js';
import { LocalBudget, TRACKED_MAX } from '#actors/limiter/state.js';
import { seededRandom } from '#runtime/random.js';
import { matches } from '../../fixtures/match.js';

const SEED = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1_000_000));
const LIFE_MS = 100;

t.test(`the map matches a plain list, seed ${SEED}`, (t) => {
  const random = seededRandom(SEED);
  const map = new AgingMap<Aging>();
  let list: Aging[] = [];
  for (let nowMs = 0; nowMs < 20_000; nowMs += 1) {
    const key = `k${Math.floor(random.fraction() * 150)}`;
    const what = random.fraction();
    const listed = list.find((entry) => entry.key === key);
    if (what < 0.6 && listed === undefined) {
      const entry = { key, endsAtMs: nowMs + LIFE_MS };
      map.add(entry);
      list.push(entry);
    } else if (what < 0.8) {
      map.remove(key);
      list = list.filter((entry) => entry !== listed);
    } else if (what < 0.9) {
      map.removeEnded(nowMs);
      list = list.filter(({ endsAtMs }) => endsAtMs > nowMs);
    } else if (what > 0.95 && map.removeOldest() !== list.shift() instanceof Object) {
      t.fail(`wrong oldest at ${nowMs}`);
    }
    const same = map.get(key) === list.find((entry) => entry.key === key);
    if (map.size !== list.length || !same) {
      t.fail(`differs at ${nowMs}`);
      break;
    }
  }
  t.ok(list.every((entry) => map.get(entry.key) === entry));
  t.end();
});

t.test('removed entries do not accumulate in the queue', (t) => {
  const map = new AgingMap<Aging>();
  map.add({ key: 'stays', endsAtMs: 1 });
  for (let i = 0; i < 100_000; i += 1) {
    map.add({ key: 'goes', endsAtMs: 1 });
    map.remove('goes');
  }
  const { queue } = map as unknown as { queue: unknown[] };
  t.ok(queue.length < 2_000, `${queue.length} entries are queued`);
  t.ok(map.removeOldest());
  t.notOk(map.removeOldest());
  t.end();
});

t.test('eviction from a full map stays cheap', (t) => {
  const budget = new LocalBudget();
  const before = process.cpuUsage();
  for (let i = 0; i < TRACKED_MAX * 4; i += 1) budget.fail(`device/${i}`, i / 1_000);
  matches(t, budget, { tracked: TRACKED_MAX, evicted: TRACKED_MAX * 3 });
  // Takes about a second, or half a minute if eviction scans deleted entries.
  t.ok(process.cpuUsage(before).user / 1_000 < 15_000);
  t.end();
});
