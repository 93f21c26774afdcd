/** Migrations run once, in one transaction, and determine which binaries can use the result. */
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import t from 'tap';
import { REPLICA_VERSION_MIN } from '#runtime/supported-versions.js';
import { DATABASE_FORMAT } from '#storage/envelope.js';
import { check, type MigrationResult, migrate, plan } from '#storage/postgres/migration/migrate.js';
import { type Migration, readMigrations } from '#storage/postgres/migration/migrations.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { mustRun } from '../fixtures/programs/child.js';

const cluster = await startCluster();
t.teardown(() => cluster.stop());
const newest = readMigrations();

/** This binary's migrations, plus one from a later version. */
function withNext(sql: string, minBinary = 1): Migration[] {
  const version = newest.length + 1;
  return [...newest, { version, name: 'next', minBinary, sql }];
}

t.test('an empty database is migrated once, and then there is nothing to do', async (t) => {
  const database = await cluster.emptyDatabase();
  const url = database.ownerUrl;
  const target = newest.length;
  const all = newest.map(({ version, name }) => ({ version, name }));
  // Test databases are disposable, so these durability settings are off.
  const hazards = ['fsync', 'full_page_writes'];
  t.strictSame(await plan({ url }), { version: 0, target, pending: all, hazards });
  await rejectsWith(t, check({ url }), {
    code: 'schema_behind',
    message: /version 0, .* requires \d+: run halo-server migrate/,
  });
  t.strictSame(await migrate({ url }), { from: 0, to: target, applied: all });
  t.strictSame(await migrate({ url }), { from: target, to: target, applied: [] });
  const done = { version: target, target, pending: [], hazards };
  t.strictSame(await plan({ url }), done);
  t.strictSame(await check({ url }), done);
  t.strictSame(await check({ url: database.url }), done, 'the serving role can check too');
  const [store] = await database.sql('SELECT epoch, write_format FROM halo_store');
  matches(
    t,
    store,
    { epoch: /^[0-9a-f]{16}$/, write_format: DATABASE_FORMAT },
    'an empty database gets the newest format',
  );
  matches(t, await database.sql('SELECT seq FROM halo_audit_head'), [{ seq: '-1' }]);
});

t.test('each database gets its own epoch', async (t) => {
  const databases = await Promise.all([cluster.emptyDatabase(), cluster.emptyDatabase()]);
  const epochs = databases.map(async (database) => {
    await migrate({ url: database.ownerUrl });
    return (await database.sql('SELECT epoch FROM halo_store'))[0]?.epoch;
  });
  const [one, two] = await Promise.all(epochs);
  t.not(one, two);
});

t.test('only one of several processes that start on an empty database migrates', async (t) => {
  const { ownerUrl, sql } = await cluster.emptyDatabase();
  const program = fileURLToPath(new URL('./fixtures/migrator.js', import.meta.url));
  const ended = await Promise.all(
    Array.from({ length: 4 }, () => mustRun(process.execPath, [program, ownerUrl])),
  );
  const applied = ended.map((stdout) => (JSON.parse(stdout) as MigrationResult).applied.length);
  t.strictSame(applied.sort(), [0, 0, 0, newest.length]);
  t.strictSame(await sql('SELECT count(*)::int AS n FROM halo_schema_migrations'), [
    { n: newest.length },
  ]);
});

t.test('only one of twelve concurrent connections applies the migrations', async (t) => {
  const { ownerUrl: url } = await cluster.emptyDatabase();
  const results = await Promise.all(Array.from({ length: 12 }, () => migrate({ url })));
  t.equal(results.filter(({ applied }) => applied.length > 0).length, 1);
});

t.test('a migration that fails leaves the database as it was', async (t) => {
  const { ownerUrl: url, sql } = await cluster.emptyDatabase();
  const migrations = withNext('CREATE TABLE halo_next (a integer); SELECT 1 / 0;');
  await rejectsWith(t, migrate({ url, migrations }), {
    code: 'migration_invalid',
    message: /\(next\) failed with 22012/,
  });
  t.strictSame(await sql("SELECT relname FROM pg_class WHERE relname LIKE 'halo%'"), []);
  matches(t, await migrate({ url }), { from: 0, to: newest.length });
});

t.test('a newer database is accepted while each newer migration accepts the binary', async (t) => {
  const { ownerUrl: url } = await cluster.database();
  const additive = withNext('CREATE TABLE halo_next (a integer);');
  matches(t, await migrate({ url, migrations: additive }), {
    from: newest.length,
    to: newest.length + 1,
    applied: [{ name: 'next' }],
  });
  matches(t, await check({ url }), { version: newest.length + 1, target: newest.length });
  matches(
    t,
    await migrate({ url }),
    { applied: [] },
    'a rolled back binary has nothing to migrate',
  );
  matches(t, await plan({ url }), { pending: [] });
});

t.test('a newer database that no longer supports the binary is rejected', async (t) => {
  const { ownerUrl: url } = await cluster.database();
  const version = newest.length + 1;
  await migrate({ url, migrations: withNext('DROP TABLE halo_counters;', version) });
  const expectedError = { code: 'schema_ahead', message: /use a newer release/ };
  await t.rejects(check({ url }), expectedError);
  await t.rejects(migrate({ url }), expectedError);
  matches(
    t,
    await check({ url, migrations: withNext('', version) }),
    { version },
    'the newer one runs',
  );
});

t.test('a database in format 2 is migrated to format 3', async (t) => {
  const { ownerUrl: url, sql } = await cluster.emptyDatabase();
  await migrate({ url, migrations: newest.slice(0, 10) });
  await sql('UPDATE halo_store SET write_format = 2');
  await migrate({ url });
  matches(t, await sql('SELECT write_format FROM halo_store'), [{ write_format: 3 }]);
});

t.test('a running replica that is too old stops a migration and a start', async (t) => {
  const { ownerUrl: url, url: serving, sql } = await cluster.database();
  const migrations = withNext('CREATE TABLE halo_next (a integer);');
  const publish = (id: string, version: string, lasts = '1 minute') =>
    sql(`INSERT INTO halo_documents VALUES ('replica-status', '${id}', 1,
      '${JSON.stringify({ id, host: 'web', version })}', now() + interval '${lasts}')`);
  const expectRefusal = async (message: RegExp) => {
    await rejectsWith(t, migrate({ url, migrations }), { code: 'replica_outdated', message });
    await rejectsWith(t, check({ url: serving }), { code: 'replica_outdated', message });
  };
  await publish('previous', REPLICA_VERSION_MIN);
  await publish('next', '10.0.0');
  await publish('stopped', '1.6.0', '-1 second');
  await publish('old', '1.7.9');
  await expectRefusal(/replica old on web runs 1\.7\.9.*stop every older replica/);
  await sql("DELETE FROM halo_documents WHERE id = 'old'");

  await sql(`INSERT INTO halo_replicas VALUES
    ('silent', 2, now() + interval '1 minute'), ('gone', 2, now() - interval '1 second')`);
  await expectRefusal(/replica silent runs an older release/);
  await sql("DELETE FROM halo_replicas WHERE replica = 'silent'");

  await check({ url: serving });
  matches(t, await migrate({ url, migrations }), { applied: [{ name: 'next' }] });
});

t.test('a migration waits for a dump, reports the blocker, and blocks no one', async (t) => {
  const database = await cluster.database();
  const connect = async (url: string, name: string): Promise<pg.Client> => {
    const client = new pg.Client({ connectionString: url, application_name: name });
    await client.connect();
    t.teardown(() => client.end());
    return client;
  };
  const dump = await connect(cluster.server.superuserUrl(database.name), 'a-dump');
  await dump.query('BEGIN; LOCK TABLE halo_journal IN ACCESS SHARE MODE');
  const reader = await connect(database.url, 'reader');
  await reader.query("SET lock_timeout = '900ms'");
  const notices: string[] = [];
  const migrating = migrate({
    url: database.ownerUrl,
    migrations: withNext('ALTER TABLE halo_journal ADD COLUMN note text'),
    onWaiting: (message) => notices.push(message),
  });
  while (notices.length === 0) await reader.query('SELECT 1 FROM halo_journal');
  matches(t, notices, [
    /^Waiting for tables that are in use by process \d+ \(a-dump, postgres\)\.$/,
  ]);
  await dump.query('COMMIT');
  matches(t, await migrating, { applied: [{ name: 'next' }] });
});

t.test('a database that is not UTF8 is rejected before anything is created', async (t) => {
  await cluster.server.sql("CREATE DATABASE latin ENCODING 'LATIN1' TEMPLATE template0");
  const url = cluster.server.superuserUrl('latin');
  await rejectsWith(t, migrate({ url }), { code: 'database_unsuitable', message: /LATIN1/ });
  t.strictSame(
    await cluster.server.sql("SELECT 1 FROM pg_class WHERE relname LIKE 'halo%'", 'latin'),
    [],
  );
});

t.test('a database without durable commits is rejected', async (t) => {
  const { name, url, sql } = await cluster.database();
  await sql(`ALTER DATABASE ${name} SET synchronous_commit = off`);
  const expectedError = { code: 'database_unsuitable', message: /synchronous_commit/ };
  await t.rejects(check({ url }), expectedError);
  await sql(`ALTER DATABASE ${name} SET synchronous_commit = local`);
  await check({ url });
});

t.test('a role that cannot create tables gets an explanatory migration error', async (t) => {
  const { url } = await cluster.emptyDatabase();
  await rejectsWith(t, migrate({ url }), { code: 'store_unavailable', message: /42501/ });
});

t.test('an unreachable server is reported with its address and a next step', async (t) => {
  const error = await plan({ url: 'postgres://u:pass-w0rd@127.0.0.1:1/x' }).catch((e: Error) => e);
  const message = /database at 127\.0\.0\.1:1 failed \(ECONNREFUSED\): check that it is running/;
  matches(t, error, { code: 'store_unavailable', message });
  t.notMatch((error as Error).stack, 'pass-w0rd');
});
