/** A database that accepts data but never responds blocks neither startup nor shutdown. */
import t from 'tap';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { GuardedClient } from '#storage/postgres/connection/guarded-client.js';
import { check, migrate, plan } from '#storage/postgres/migration/migrate.js';
import { readMigrations } from '#storage/postgres/migration/migrations.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { eventually } from '../fixtures/programs/halo-server.js';

const cluster = await startCluster();
t.teardown(() => cluster.stop());
const database = await cluster.database();

t.test('a schema check on a silent server times out', async (t) => {
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  proxy.watch((chunk) => (chunk.includes('halo_schema_migrations') ? 'drop' : 'pass'));
  const url = proxy.urlOf(database.url);
  const late = { code: 'store_unavailable', message: /timeout/ };
  await Promise.all([rejectsWith(t, check({ url }), late), rejectsWith(t, plan({ url }), late)]);
});

function withNext(sql: string) {
  const known = readMigrations();
  return [...known, { version: known.length + 1, name: 'next', minBinary: 1, sql }];
}

t.test('a migration whose connection goes silent releases its locks and fails', async (t) => {
  const own = await cluster.database();
  const proxy = await TcpProxy.start(cluster.server);
  t.teardown(() => proxy.stop());
  // The statement after the one that locks the journal never arrives.
  proxy.watch((chunk) => (chunk.includes('INSERT INTO halo_schema_migrations') ? 'drop' : 'pass'));
  const migrations = withNext('ALTER TABLE halo_journal ADD COLUMN added_later text');
  await rejectsWith(t, migrate({ url: proxy.urlOf(own.ownerUrl), migrations, silenceMaxMs: 600 }), {
    code: 'store_unavailable',
  });
  matches(t, await migrate({ url: own.ownerUrl, migrations }), { applied: [{ name: 'next' }] });
});

t.test('a slow migration is not mistaken for a silent one', async (t) => {
  const { ownerUrl: url } = await cluster.database();
  const migrations = withNext('SELECT pg_sleep(3)');
  matches(t, await migrate({ url, migrations, silenceMaxMs: 1_500 }), {
    applied: [{ name: 'next' }],
  });
});

t.test('a connection is closed though the server does not close its end', async (t) => {
  const client = new GuardedClient(clientConfig({ url: database.url }));
  await client.connect();
  cluster.server.pause();
  t.teardown(() => cluster.server.resume());
  const ended = client.end();
  await eventually(() => client.connection.stream.destroyed, 10_000, 'socket close');
  await t.resolves(ended);
});
