/** The file backend frees the memory of expired rows, however fast new rows arrive. */
import t from 'tap';
import { type Expiring, presentRows, Sweep } from '#storage/file/tables/expiry.js';
import { Tables } from '#storage/file/tables/tables.js';
import { matches } from '../fixtures/match.js';

t.test('a table that gets 400 rows a second stops growing', async (t) => {
  // Time is counted in the sweeper's periods of 30 s.
  const rowsOfPeriod = 12_000;
  const lifePeriods = 150;
  const batch = 1_000;
  const rows = new Map<number, Expiring>();
  const sweep = new Sweep(Object.assign(rows, { scan: () => presentRows(rows) }));
  for (let now = 0; now < 3 * lifePeriods; now += 1) {
    const row = { expiresAtMs: now + lifePeriods };
    for (let at = 0; at < rowsOfPeriod; at += 1) rows.set(now * rowsOfPeriod + at, row);
    while (sweep.step(batch, now) === batch);
  }
  t.ok(rows.size >= rowsOfPeriod * lifePeriods, 'live rows remain');
  t.ok(rows.size < 2 * rowsOfPeriod * lifePeriods, `${rows.size} rows`);
});

t.test('replaced, deleted and swept documents release their capacity', async (t) => {
  const tables = new Tables();
  const listed = () => tables.list('k', '', 10, 0).map(({ id }) => id);
  for (const id of ['c', 'a', 'b']) tables.apply(['d', 'k', id, 1, 'x', 5]);
  t.strictSame(listed(), ['a', 'b', 'c']);
  const { bytes } = tables.documents;
  tables.apply(['d', 'k', 'a', 2, 'xЖ', 5]);
  t.equal(tables.documents.bytes, bytes + 3);
  const draft = new Tables(tables);
  draft.apply(['dd', 'k', 'c']);
  t.equal(draft.document({ kind: 'k', id: 'c' }, 0), undefined);
  tables.apply(['dd', 'k', 'b']);
  tables.apply(['d', 'k', 'ab', 1, 'x', 5]);
  t.strictSame(listed(), ['a', 'ab', 'c']);
  t.equal(tables.sweep(10, 5), 3);
  matches(t, tables.documents, { size: 0, bytes: 0 });
  tables.apply(['d', 'k', 'a', 1, 'x', 9]);
  t.strictSame(listed(), ['a']);
});

t.test('counters count toward capacity until they are swept', async (t) => {
  const tables = new Tables();
  const key = 'budget-day/spend/microusd/2026-01-01/used/subject/ann';
  tables.apply(['c', key, 1, 1_000]);
  const { bytes } = tables;
  t.ok(bytes > key.length);
  tables.apply(['c', key, 2, 1_000]);
  new Tables(tables).apply(['c', 'draft', 1, null]);
  t.equal(tables.bytes, bytes, 'updates and drafts add nothing');
  t.equal(tables.sweep(10, 1_000), 1);
  t.equal(tables.bytes, 0);
});
