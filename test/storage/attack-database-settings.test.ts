/** Role-level and database-level settings do not affect Halos's guarantees. */
import pg from 'pg';
import t, { type Test } from 'tap';
import { listAcks } from '#actors/gateways/ack-table.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { EvidenceReader } from '#storage/postgres/audit/auditor-reader.js';
import { clientConfig, directConfig } from '#storage/postgres/connection/client-config.js';
import { NotificationListener } from '#storage/postgres/connection/listener.js';
import { PostgresProbe } from '#storage/postgres/connection/probe.js';
import { check, migrate } from '#storage/postgres/migration/migrate.js';
import type { PostgresStore } from '#storage/postgres/postgres-store.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { PATIENT_STORE } from '../fixtures/patience.js';
import { openDatabases, type TestDatabase } from '../fixtures/postgres/database.js';
import { holdLocks } from '../fixtures/postgres/held-locks.js';
import { codeOf, openPatientStore, until } from '../fixtures/postgres/stores.js';
import { pause } from '../fixtures/programs/halo-server.js';
import { raiseValue } from '../fixtures/stored-values.js';
import { body, contend, unkeyed, View } from './contract/view.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

/** `transaction_timeout` exists since PostgreSQL 17. */
const KNOWN = new Set(
  (await cluster.server.sql('SELECT name FROM pg_settings')).map(({ name }) => name),
);

/** Common settings, each with a harmful value. */
const HARSH = {
  default_transaction_isolation: 'serializable',
  lock_timeout: '1ms',
  idle_session_timeout: '150ms',
  statement_timeout: '20s',
  // Applies until Halos's first statement has disabled it, so it must outlast a stall.
  transaction_timeout: '2s',
  client_encoding: 'LATIN1',
  DateStyle: 'German, DMY',
  IntervalStyle: 'sql_standard',
  TimeZone: 'Pacific/Kiritimati',
  extra_float_digits: '-15',
};

async function harshDatabase(): Promise<TestDatabase> {
  const database = await cluster.database();
  for (const [name, value] of Object.entries(HARSH).filter(([name]) => KNOWN.has(name))) {
    await database.sql(
      `ALTER ROLE halo_serving IN DATABASE ${database.name} SET ${name} = '${value}'`,
    );
  }
  return database;
}

/** The effective settings of a Halos connection. */
async function settingsOf(database: TestDatabase): Promise<Record<string, unknown>> {
  const client = new pg.Client(directConfig(clientConfig({ url: database.url })));
  await client.connect();
  const { rows } = await client.query<{ name: string; setting: string }>(
    'SELECT name, setting FROM pg_settings WHERE name = ANY($1)',
    [[...Object.keys(HARSH), 'tcp_keepalives_idle', 'tcp_user_timeout']],
  );
  await client.end();
  return Object.fromEntries(rows.map(({ name, setting }) => [name, setting]));
}

t.test('a direct connection sets its own timeouts and isolation level', async (t: Test) => {
  const settings = await settingsOf(await harshDatabase());
  matches(t, settings, {
    default_transaction_isolation: 'read committed',
    lock_timeout: '3000',
    idle_session_timeout: '0',
    statement_timeout: '5000',
    client_encoding: 'UTF8',
    DateStyle: 'German, DMY',
    tcp_keepalives_idle: '5',
    tcp_user_timeout: '10000',
  });
});

/** Waits until the role's connections have been idle for longer than the server allows. */
async function idleLongerThan(database: TestDatabase, role: string): Promise<void> {
  await until('all have been idle for long', async () => {
    const [row] = await database.sql(`
      SELECT coalesce(bool_and(clock_timestamp() - state_change > interval '400 ms'), true) AS idle
      FROM pg_stat_activity WHERE usename = '${role}' AND datname = current_database()`);
    return row?.['idle'] === true;
  });
}

async function concurrently(
  count: number,
  call: (number: number) => Promise<unknown>,
): Promise<string[]> {
  const codes = await contend(count, (number) => codeOf(() => call(number)));
  return codes.filter((code) => code !== undefined);
}

for (const pooled of [false, true]) {
  const way = pooled ? 'behind a pooler' : 'directly';
  t.test(
    `replicas that write the same rows concurrently never fail, reached ${way}`,
    async (t: Test) => {
      const database = await harshDatabase();
      // Behind a pooler, only the pooler would see the server close an idle connection.
      if (pooled) {
        await database.sql(
          `ALTER ROLE halo_serving IN DATABASE ${database.name} RESET idle_session_timeout`,
        );
      }
      const stores = [1, 2, 3].map(() => openPatientStore(t, database.url, { pooled }));
      const failed = await concurrently(120, async (number) => {
        const store = stores[number % stores.length]!;
        await store.count([{ key: 'attempts', delta: 1, ttlMs: 60_000 }]);
        await raiseValue(store, 'highest', number);
        await store.recordLastSeen(new Map([['dev_1', 1_700_000_000_000 + number]]));
      });
      t.strictSame(failed, [], 'every call succeeded');
      t.equal((await stores[0]!.counters(['attempts'])).get('attempts'), 120);
      t.equal((await stores[0]!.lastSeenOf(['dev_1'])).get('dev_1'), 1_700_000_000_119);
      t.equal((await stores[0]!.kv.get(['highest'])).get('highest')?.value, '119');
    },
  );
}

/** Store calls that read rows, for use on a populated store. */
const READS: Record<string, (store: PostgresStore, view: View) => Promise<unknown>> = {
  catchUp: (store, { position }) => Promise.resolve(store.catchUp(position)),
  replay: (store) => store.replay(['a'], () => undefined),
  commit: (_, view) => view.commit({}, () => ({})),
  values: (store) => store.kv.get(['k']),
  documents: (store) => store.documents([{ kind: 'k', id: 'one' }]),
  list: (store) => store.listDocuments('k', '', 10),
  counters: (store) => store.counters(['c']),
  sightings: (store) => store.lastSeenOf(['d']),
  sql: (store) => listAcks(store.sql),
  leases: (store) => store.leases(),
  find: (store) => store.evidence.find('ev_1'),
  page: (store) => store.evidence.page(-1, 10),
  head: (store) => store.evidence.head(),
  pending: (store) => store.evidence.pending(),
  drain: (store) => store.evidence.drain(10),
};

t.test('rows hidden from the role are never treated as missing', async (t: Test) => {
  const database = await cluster.database();
  const all = (what: string) =>
    database.sql(`DO $$ DECLARE one text; BEGIN
      FOR one IN SELECT relname FROM pg_class WHERE relname LIKE 'halo%' AND relkind = 'r' LOOP
        EXECUTE format('ALTER TABLE %I ${what} ROW LEVEL SECURITY', one);
      END LOOP; END $$`);
  const expected = { code: 'store_unavailable', message: /row-level security/ };
  for (const pooled of [false, true]) {
    const store = openPatientStore(t, database.url, { pooled });
    const view = await View.replay(store, ['a']);
    await view.append(unkeyed('a', 'one'));
    await all('ENABLE');
    for (const [name, read] of Object.entries(READS)) {
      await rejectsWith(t, read(store, view), expected, `${name}, pooled: ${pooled}`);
    }
    await rejectsWith(t, check({ url: database.url }), {
      code: 'database_unsuitable',
      message: /hides rows .* in halo_audit, .*halo_journal, /,
    });
    await all('DISABLE');
    await until('it is served again', () => view.catchUp().then(() => true));
  }
  await all('ENABLE');
  const auditor = await EvidenceReader.open({ url: database.url });
  await rejectsWith(
    t,
    auditor.table(() => undefined),
    expected,
    'an audit read fails too',
  );
  await auditor.close();
  await check({ url: database.ownerUrl });
  await all('FORCE');
  await rejectsWith(t, check({ url: database.ownerUrl }), { code: 'database_unsuitable' });
  await rejectsWith(t, migrate({ url: database.ownerUrl }), { code: 'database_unsuitable' });
});

t.test('a connection stays usable despite an idle session timeout', async (t: Test) => {
  const database = await harshDatabase();
  const store = openPatientStore(t, database.url);
  const view = await View.replay(store, ['a']);
  await view.append(unkeyed('a', 'before'));
  await view.catchUp();
  const before = store.facts()['dbErrors'];
  await idleLongerThan(database, 'halo_serving');
  await view.append(unkeyed('a', 'ünï ✓'));
  await view.catchUp();
  t.equal(view.bodies('a').at(-1), body('ünï ✓'));
  t.equal(store.facts()['dbErrors'], before, 'no connection was lost');
});

t.test('notifications arrive despite an idle session timeout', async (t: Test) => {
  const database = await harshDatabase();
  const stopped: string[] = [];
  const log = { debug: note, info: note, warn: note, error: note };
  function note(_: unknown, message: string): void {
    stopped.push(message);
  }
  const listener = new NotificationListener({
    config: clientConfig({ url: database.url }),
    clock: systemClock,
    random: systemRandom,
    log,
    onHint: () => undefined,
  });
  t.teardown(() => listener.close());
  listener.start();
  await until('it listens', () => listener.isListening);
  await idleLongerThan(database, 'halo_serving');
  t.strictSame(stopped, ['Receiving LISTEN/NOTIFY notifications from other replicas.']);
});

t.test(
  'a commit is durable before it returns, even with synchronous_commit off',
  async (t: Test) => {
    const database = await cluster.database();
    const store = openPatientStore(t, database.url);
    const view = await View.replay(store, ['a']);
    await database.sql(`
    CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      IF current_setting('synchronous_commit') <> TG_ARGV[0] THEN
        RAISE EXCEPTION 'not durable' USING ERRCODE = '57014';
      END IF;
      RETURN new;
    END $$`);
    for (const [configured, used] of [
      ['off', 'on'],
      ['local', 'local'],
      ['remote_apply', 'remote_apply'],
    ] as const) {
      await database.sql(`ALTER DATABASE ${database.name} SET synchronous_commit = ${configured}`);
      await database.sql(`CREATE OR REPLACE TRIGGER durable BEFORE INSERT ON halo_journal
      FOR EACH ROW EXECUTE FUNCTION refuse(${used})`);
      const later = await View.replay(openPatientStore(t, database.url), ['a']);
      t.equal(await codeOf(() => later.append(unkeyed('a', configured))), undefined, configured);
    }
    await view.catchUp();
    t.equal(view.bodies('a').length, 3);
  },
);

t.test('a replica whose commits would not be durable is not ready', async (t: Test) => {
  const database = await cluster.database();
  const probe = new PostgresProbe({
    url: database.url,
    replica: 'a',
    ...PATIENT_STORE,
    keptForMs: 0,
  });
  await probe.ping();
  await database.sql(`ALTER DATABASE ${database.name} SET synchronous_commit = off`);
  await rejectsWith(t, probe.ping(), { code: 'store_unavailable', message: /synchronous_commit/ });
  await database.sql(`ALTER DATABASE ${database.name} SET synchronous_commit = remote_write`);
  await probe.ping();
});

t.test('a query timeout does not abort a migration that waits for another', async (t: Test) => {
  const database = await cluster.emptyDatabase();
  // This session starts before the timeouts are set, so they do not apply to it.
  const lock = 'SELECT pg_advisory_xact_lock(7521983763894560626)';
  const release = await holdLocks(t, database.ownerUrl, lock);
  const bounds = ['statement_timeout', 'transaction_timeout', 'lock_timeout'];
  // They apply to the statements before the wait, so they must outlast a stall.
  for (const name of bounds.filter((name) => KNOWN.has(name))) {
    await cluster.server.sql(`ALTER DATABASE ${database.name} SET ${name} = '1500ms'`);
  }
  const [{ to }] = await Promise.all([
    migrate({ url: database.ownerUrl }),
    pause(2_500).then(release),
  ]);
  t.ok(to >= 1);
});
