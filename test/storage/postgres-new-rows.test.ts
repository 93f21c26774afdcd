/** Contention on rows that a unit of work assumes to be new and does not lock. */
import pg from 'pg';
import t, { type Test } from 'tap';
import { documentName, newRow } from '#storage/store.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { openStore } from '../fixtures/postgres/stores.js';
import { eventually } from '../fixtures/programs/halo-server.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

const HOLD = { kind: 'hold', id: 'h' };
const USE = { kind: 'use', id: 'u' };

async function open(t: Test) {
  const { name, url, ownerUrl, sql } = await cluster.database();
  await sql(`ALTER DATABASE ${name} SET deadlock_timeout = '10s'`);
  const store = openStore(t, url);
  const other = new pg.Client({ connectionString: ownerUrl });
  await other.connect();
  t.teardown(() => other.end());
  await other.query("INSERT INTO halo_documents VALUES ('use', 'u', 1, '', NULL)");
  const unit = { streams: [], position: await store.position(), rows: [newRow(HOLD), USE] };
  /** The row that each decision saw. */
  const seen: (string | undefined)[] = [];
  const add = (text: string) =>
    store.commit(unit, ({ documents }) => {
      const before = documents.get(documentName(HOLD))?.body;
      seen.push(before);
      return {
        documents: [{ op: 'put', ...HOLD, body: (before ?? '') + text, expiresAtMs: null }],
      };
    });
  const stored = async () =>
    (await other.query("SELECT body FROM halo_documents WHERE kind = 'hold'")).rows;
  return { store, other, sql, unit, seen, add, stored };
}

t.test('an unwritten new row leaves nothing, and an existing one is read', async (t) => {
  const { store, other, unit, seen, add, stored } = await open(t);
  await store.commit(unit, () => ({}));
  t.strictSame(await stored(), []);
  await add('a');
  await add('b');
  await other.query("UPDATE halo_documents SET expires_at = 'epoch' WHERE kind = 'hold'");
  await add('c');
  t.strictSame(seen, [undefined, 'a', undefined], 'each was decided once');
  t.strictSame(await stored(), [{ body: 'c' }]);
});

t.test('a repeated ID does not make a unit of work take its locks twice', async (t) => {
  const { other, add, stored } = await open(t);
  await add('a');
  await other.query(`
    CREATE SEQUENCE locks;
    CREATE FUNCTION count_lock() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
      BEGIN IF NEW.kind = 'use' THEN PERFORM nextval('locks'); END IF; RETURN NEW; END $$;
    CREATE TRIGGER counted BEFORE INSERT ON halo_documents
      FOR EACH ROW EXECUTE FUNCTION count_lock()`);
  await add('b');
  t.strictSame((await other.query('SELECT last_value::int FROM locks')).rows, [{ last_value: 1 }]);
  t.strictSame(await stored(), [{ body: 'ab' }]);
});

t.test('an existing row that is locked is awaited in the lock order', async (t) => {
  const { other, sql, seen, add, stored } = await open(t);
  await add('a');
  await other.query("BEGIN; UPDATE halo_documents SET body = 'x' WHERE kind = 'hold'");
  const adding = add('b');
  const waiting = `SELECT FROM pg_stat_activity
    WHERE datname = current_database() AND wait_event_type = 'Lock'`;
  await eventually(async () => (await sql(waiting)).length > 0, 10_000);
  await other.query("SELECT FROM halo_documents WHERE kind = 'use' FOR UPDATE NOWAIT; COMMIT");
  await adding;
  t.strictSame(seen, [undefined, 'x']);
  t.strictSame(await stored(), [{ body: 'xb' }]);
});

t.test('a unit of work yields to a transaction that would deadlock with it', async (t) => {
  const { other, seen, add, stored } = await open(t);
  await other.query("BEGIN; INSERT INTO halo_documents VALUES ('hold', 'h', 1, 'a', NULL)");
  const adding = add('b');
  await eventually(() => seen.length > 0, 10_000);
  // Outlasts a stall, but is shorter than the deadlock timeout and the store's usual lock timeout.
  await other.query("SET LOCAL lock_timeout = '2s'");
  await other.query("SELECT FROM halo_documents WHERE kind = 'use' FOR UPDATE; COMMIT");
  await adding;
  t.strictSame(seen, [undefined, 'a']);
  t.strictSame(await stored(), [{ body: 'ab' }]);
});

t.test('a unit of work retries after a deadlock while locking', async (t) => {
  const { other, seen, add, stored } = await open(t);
  // Simulated, because the victim of a real deadlock depends on timing.
  await other.query(`
    CREATE SEQUENCE tries;
    CREATE FUNCTION deadlock_once() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
      BEGIN IF nextval('tries') = 1 THEN RAISE deadlock_detected; END IF; RETURN NEW; END $$;
    CREATE TRIGGER once BEFORE INSERT ON halo_documents
      FOR EACH ROW EXECUTE FUNCTION deadlock_once()`);
  await add('a');
  t.strictSame(seen, [undefined]);
  t.strictSame(await stored(), [{ body: 'a' }]);
});
