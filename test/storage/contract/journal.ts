/** Contract: streams, ids, keys, replay, catch-up and paging. */
import t from 'tap';
import { CATCH_UP_PAGE_MAX, type StoredRecord } from '#storage/store.js';
import type { ContractBackend } from '../contract.js';
import { body, keyed, storeTimeMs, unkeyed, View } from './view.js';

/** Written in several commits. */
const RECORDS_OVER_A_PAGE = CATCH_UP_PAGE_MAX + 2_500;
const COMMIT_RECORDS = 2_500;

export function registerJournal(backend: ContractBackend): void {
  const { name } = backend;

  t.test(`${name}: an empty stream replays nothing and starts at cursor 0`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const view = await View.replay(opened.store, ['b', 'a']);
    t.equal(view.applied.length, 0);
    t.match(view.position.epoch, /^[0-9a-f]{16}$/);
    t.strictSame(view.position.cursors, { a: { id: 0, batch: '' }, b: { id: 0, batch: '' } });
    const caught = await opened.store.catchUp(view.position);
    t.strictSame(caught.records, []);
    t.equal(caught.more, false);
    t.strictSame(caught.position.cursors, view.position.cursors);
  });

  t.test(`${name}: an append is seen by catch-up and by replay with the same id`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const writer = await View.replay(opened.store, ['a']);
    const reader = await View.replay(await opened.another(), ['a']);
    const { records, position } = await writer.append(unkeyed('a', 1), keyed('a', 'k', 2));
    t.strictSame(
      records.map((record) => [record.stream, record.key, record.body]),
      [
        ['a', null, body(1)],
        ['a', 'k', body(2)],
      ],
    );
    t.ok(records.every((record) => record.id > 0 && record.batch !== ''));
    t.ok(records[1]!.id > records[0]!.id, 'ids grow in the order of the appends');
    t.strictSame(position.cursors['a'], { id: records[1]!.id, batch: records[1]!.batch });
    t.strictSame(await reader.catchUp(), records);
    t.strictSame(reader.position, position);
    const fresh = await View.replay(await opened.another(), ['a']);
    t.strictSame(fresh.contents(), writer.contents());
    t.strictSame(fresh.position, position);
  });

  t.test(`${name}: a writer's own commit is not caught up again`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const view = await View.replay(opened.store, ['a']);
    await view.append(unkeyed('a', 1));
    t.strictSame(await view.catchUp(), []);
  });

  t.test(`${name}: ids grow within a stream over commits of different stores`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const one = await View.replay(opened.store, ['a']);
    const two = await View.replay(await opened.another(), ['a']);
    for (let round = 0; round < 5; round += 1) {
      await one.append(unkeyed('a', round));
      await two.append(unkeyed('a', -round));
    }
    const ids = two.applied.map((record) => record.id);
    t.strictSame(
      ids,
      [...new Set(ids)].sort((a, b) => a - b),
    );
    t.equal(ids.length, 10);
  });

  t.test(`${name}: records of one key replace each other, unkeyed ones all stay`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const view = await View.replay(opened.store, ['a', 'b']);
    await view.append(keyed('a', 'k', 1), unkeyed('a', 2), keyed('b', 'k', 3));
    await view.append(keyed('a', 'k', 4), unkeyed('a', 5));
    const replayed = await View.replay(opened.store, ['a', 'b']);
    t.strictSame(replayed.contents(), view.contents());
    t.strictSame(replayed.bodies('a'), [body(2), body(4), body(5)]);
    t.strictSame(replayed.bodies('b'), [body(3)], 'keys are scoped to a stream');
    const ids = replayed.applied.filter(({ stream }) => stream === 'a').map(({ id }) => id);
    t.strictSame(
      ids,
      [...ids].sort((one, other) => one - other),
      'in id order',
    );
  });

  t.test(`${name}: only the last append of a key in a commit remains`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const view = await View.replay(opened.store, ['a']);
    const reader = await View.replay(await opened.another(), ['a']);
    const { records, position } = await view.append(
      keyed('a', 'k', 1),
      keyed('a', 'other', 2),
      keyed('a', 'k', 3),
    );
    t.strictSame(
      records.map((record) => record.body),
      [body(2), body(3)],
    );
    t.equal(position.cursors['a']?.id, records[1]!.id);
    t.strictSame(await reader.catchUp(), records);
    t.strictSame((await View.replay(opened.store, ['a'])).bodies('a'), [body(2), body(3)]);
  });

  t.test(`${name}: a view follows only its own streams`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const all = await View.replay(opened.store, ['a', 'b', 'c']);
    const some = await View.replay(opened.store, ['a', 'c']);
    await all.append(unkeyed('a', 1), unkeyed('b', 2), unkeyed('c', 3));
    const caught = await some.catchUp();
    t.strictSame(caught.map((record) => record.stream).sort(), ['a', 'c']);
    t.strictSame(Object.keys(some.position.cursors).sort(), ['a', 'c']);
    t.strictSame(some.position.cursors['a'], all.position.cursors['a']);
    t.strictSame((await View.replay(opened.store, ['b'])).bodies('b'), [body(2)]);
  });

  t.test(`${name}: a catch-up from an older position returns the later records`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const view = await View.replay(opened.store, ['a']);
    const { position } = await view.append(unkeyed('a', 1));
    await view.append(unkeyed('a', 2));
    await view.append(unkeyed('a', 3));
    const caught = await opened.store.catchUp(position);
    t.strictSame(
      caught.records.map((record) => record.body),
      [body(2), body(3)],
    );
  });

  t.test(`${name}: keys and bodies come back as they were written`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const texts = [
      '',
      '"quoted" \\ \n\r\t',
      'tür/Ünïcode 🛡️ \u2028',
      `${'x'.repeat(100_000)}`,
      "'; --",
    ];
    const view = await View.replay(opened.store, ['a']);
    await view.append(...texts.map((text, i) => keyed('a', `${i} ${text.slice(0, 40)}`, text)));
    const fresh = await View.replay(await opened.another(), ['a']);
    t.strictSame(
      fresh.bodies('a'),
      texts.map((text) => body(text)),
    );
    t.strictSame(fresh.contents(), view.contents());
  });

  t.test(`${name}: catch-up and replay are paged, and a commit sees all records`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const writer = await View.replay(opened.store, ['a', 'b']);
    const start = writer.position;
    for (let n = 0; n < RECORDS_OVER_A_PAGE; n += COMMIT_RECORDS) {
      await writer.append(
        ...Array.from({ length: COMMIT_RECORDS }, (_, i) =>
          unkeyed(i % 5 === 0 ? 'b' : 'a', n + i),
        ),
      );
    }
    const other = await opened.another();
    const first = await other.catchUp(start);
    t.equal(first.more, true, 'one page is not enough');
    t.ok(first.records.length > 0 && first.records.length <= CATCH_UP_PAGE_MAX);
    const reader = await View.replay(other, ['a', 'b']);
    t.strictSame(reader.contents(), writer.contents(), 'replay delivers every page');

    let rounds = 0;
    const caught: StoredRecord[] = [];
    for (let position = start, more = true; more; rounds += 1) {
      const page = await other.catchUp(position);
      caught.push(...page.records);
      ({ position, more } = page);
    }
    t.ok(rounds >= 2 && rounds < 10, `${rounds} pages`);
    t.equal(caught.length, RECORDS_OVER_A_PAGE, 'no duplicates or gaps');
    for (const stream of ['a', 'b']) {
      const ids = caught.filter((record) => record.stream === stream).map((record) => record.id);
      t.ok(
        ids.every((id, i) => i === 0 || id > ids[i - 1]!),
        `${stream} is in id order`,
      );
    }

    let delivered = 0;
    const committed = await other.commit({ streams: ['a'], position: start }, (locked) => {
      delivered = locked.records.length;
      return { appends: [unkeyed('a', 'last')] };
    });
    t.equal(delivered, RECORDS_OVER_A_PAGE, 'a decision sees all pages');
    t.strictSame((await other.catchUp(committed.position)).records, []);
  });

  t.test(`${name}: the storage clock advances and is returned with a catch-up`, async (t) => {
    const opened = await backend.open();
    t.teardown(() => opened.close());
    const firstMs = await storeTimeMs(opened.store);
    t.ok(Number.isFinite(firstMs) && firstMs > 0);
    await opened.advance?.(1_000);
    const view = await View.replay(opened.store, ['a']);
    const { storeTimeMs: laterMs } = await view.append(unkeyed('a', 1));
    t.ok(laterMs >= firstMs + (opened.advance === undefined ? 0 : 1_000));
  });
}
