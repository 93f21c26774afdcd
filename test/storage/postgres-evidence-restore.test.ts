/** A database is restored while a writer keeps recording audit events. */
import t from 'tap';
import { openEvidence, recordIn } from '../fixtures/audit/database.js';
import { matches } from '../fixtures/match.js';
import { copyTables } from '../fixtures/postgres/backup.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf } from '../fixtures/postgres/stores.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

for (const isChained of [false, true]) {
  const state = isChained ? 'chained' : 'pending';
  t.test(`audit writes continue after restoring a backup with ${state} events`, async (t) => {
    const one = openEvidence(t, await cluster.database());
    const { database, store } = one;
    const other = one.another();
    const epochNow = async (): Promise<string> => (await store.position()).epoch;
    for (const each of [store, other]) await recordIn(each, [one.event('kept')]);
    if (isChained) await one.settle();
    const restore = await copyTables(database);
    await one.record('lost');
    await recordIn(other, [one.event('lost')]);
    if (isChained) await one.settle();
    const before = await epochNow();
    await restore();

    t.equal(await codeOf(() => one.record('refused')), 'history_changed');
    const after = await epochNow();
    t.not(after, before, 'a new epoch signals the restore');
    await one.record('new');
    await recordIn(other, [one.event('new')]);
    t.equal(await epochNow(), after, 'replaced only once');
    await one.settle();
    t.strictSame(await one.chained(), ['kept', 'kept', 'new', 'new']);
    matches(t, await one.verified(), { status: 'verified', pending: 0 });
  });
}

t.test('a writer whose events all survive the restore is not rejected', async (t) => {
  const one = openEvidence(t, await cluster.database());
  await one.record('kept');
  const restore = await copyTables(one.database);
  await one.settle();
  await restore();
  await one.record('new');
  await one.settle();
  t.strictSame(await one.chained(), ['kept', 'new']);
});

t.test('a writer detects that one of its outbox rows was deleted', async (t) => {
  const one = openEvidence(t, await cluster.database());
  await one.record('kept', 'taken out');
  await one.database.sql('DELETE FROM halo_evidence_outbox WHERE writer_count = 2');
  t.equal(await codeOf(() => one.record('refused')), 'history_changed');
});
