/** Contract: an optimistic unit of work has the same result as one that takes its locks first. */
import t, { type Test } from 'tap';
import { seededRandom } from '#runtime/random.js';
import { type DocumentChange, documentName, newRow, type RowKey } from '#storage/store.js';
import type { ContractBackend, ContractStore } from '../contract.js';
import { contend, LIFE_MS, outlive, unkeyed, View } from './view.js';

const COUNT = { kind: 'count', id: 'one' };
const STEPS = 150;

/** Adds 1 to a document. Returns the value and the version that the committed decision saw. */
async function increment(view: View, row: RowKey, lifeMs?: number): Promise<[number, number]> {
  let seen: [number, number] = [0, 0];
  await view.commit({ streams: [], rows: [row], isOptimistic: true }, (locked) => {
    const found = locked.documents.get(documentName(row));
    seen = [Number(found?.body ?? 0), found?.version ?? 0];
    const expiresAtMs = lifeMs === undefined ? null : locked.storeTimeMs + lifeMs;
    const { kind, id } = row;
    return { documents: [{ op: 'put', kind, id, body: String(seen[0] + 1), expiresAtMs }] };
  });
  return seen;
}

function change(view: View, ...documents: DocumentChange[]): Promise<unknown> {
  return view.commit({ streams: [] }, () => ({ documents }));
}

async function open(t: Test, backend: ContractBackend): Promise<[View, View, ContractStore]> {
  const opened = await backend.open();
  t.teardown(() => opened.close());
  const one = await View.replay(opened.store, ['a']);
  return [one, await View.replay(await opened.another(), ['a']), opened];
}

export function registerOptimistic(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: an optimistic commit sees every earlier change of its rows`, async (t) => {
    const [one, two] = await open(t, backend);
    const random = seededRandom(7);
    let expected = [0, 0];
    for (let step = 0; step < STEPS; step += 1) {
      const [drawn = 0] = random.bytes(1);
      // Mostly one store, because a miss suspends its optimism for a while.
      const view = drawn % 8 === 0 ? two : one;
      if (drawn < 16) {
        await change(view, { op: 'delete', ...COUNT });
        expected = [0, 0];
        continue;
      }
      const seen = await increment(view, COUNT);
      if (String(seen) !== String(expected)) return t.strictSame(seen, expected, `step ${step}`);
      expected = expected.map((number) => number + 1);
    }
    return t.pass('every step matches the model');
  });

  t.test(`${name}: an optimistic commit sees a row that was replaced`, async (t) => {
    const [one, two] = await open(t, backend);
    await increment(one, COUNT);
    const put = { op: 'put', ...COUNT, body: '40', expiresAtMs: null } as const;
    await change(two, { op: 'delete', ...COUNT }, put);
    t.strictSame(await increment(one, COUNT), [40, 1], 'although its version is the same');
  });

  t.test(`${name}: an optimistic commit does not see an expired row`, async (t) => {
    const [one, , opened] = await open(t, backend);
    await increment(one, COUNT, LIFE_MS);
    await outlive(opened);
    t.strictSame(await increment(one, COUNT), [0, 0]);
  });

  t.test(`${name}: an optimistic commit sees a row that it took for new`, async (t) => {
    const [one, two] = await open(t, backend);
    await increment(one, COUNT);
    const row = newRow({ kind: 'hold', id: 'repeated' });
    await increment(two, row);
    t.strictSame(await increment(one, row), [1, 1]);
  });

  t.test(`${name}: an optimistic commit that writes nothing still sees new records`, async (t) => {
    const [one, two] = await open(t, backend);
    await increment(one, COUNT);
    await two.append(unkeyed('a', 1));
    await one.commit({ streams: [], isOptimistic: true }, () => ({}));
    t.equal(one.applied.length, 1);
  });

  t.test(`${name}: concurrent optimistic commits lose no update`, async (t) => {
    const [one, two] = await open(t, backend);
    const seen = await contend(60, (index) => increment(index % 2 === 0 ? one : two, COUNT));
    t.strictSame(
      seen.map(([value]) => value).sort((a, b) => a - b),
      Array.from({ length: 60 }, (_, index) => index),
    );
  });
}
