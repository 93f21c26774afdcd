/** A replica that starts while a real PostgreSQL server restarts. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import t, { type Test } from 'tap';
import { readMigrations } from '#storage/postgres/migration/migrations.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { containing, matches } from '../fixtures/match.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { eventually, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';

keepAlive(t);
const cluster = await startCluster();
const postgres = cluster.server;
t.teardown(() => cluster.stop());

const WITHIN_MS = 30_000;

function spawnReplica(t: Test, url: string, options: readonly string[] = []): HaloServer {
  const installation = newInstallation();
  const file = join(installation.directory, 'database.url');
  writeFileSync(file, url);
  const replica = HaloServer.spawn(installation, ['--database-url-file', file], options);
  t.teardown(() => replica.stop('SIGKILL'));
  return replica;
}

async function untilLogged(replica: HaloServer, text: string): Promise<void> {
  await eventually(() => replica.output.includes(text) || replica.exited, WITHIN_MS, text);
}

async function connect(url: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: url });
  client.on('error', () => undefined);
  await client.connect();
  return client;
}

t.test('a replica waits while the database shuts down and is stopped, then starts', async (t) => {
  const { url } = await cluster.database();
  // A smart shutdown rejects new connections with 57P03 for as long as this one is open.
  const session = await connect(url);
  process.kill(postgres.pid, 'SIGTERM');
  const replica = spawnReplica(t, url);
  await untilLogged(replica, '57P03');
  await postgres.halt();
  await session.end();
  await untilLogged(replica, 'ECONNREFUSED');
  await postgres.start();
  await replica.ready();
  matches(t, replica.output, /57P03.*Waiting for the database/);
  t.equal(await replica.authenticate((await replica.enroll()).credential), 'in');
});

for (const mode of ['fast', 'immediate'] as const) {
  t.test(`a migration that a shutdown in ${mode} mode interrupts is repeated`, async (t) => {
    const database = await cluster.emptyDatabase();
    // An uncommitted table of the same name makes the first migration wait.
    const [, table] = /CREATE TABLE (\w+)/.exec(readMigrations()[0]!.sql) ?? [];
    const session = await connect(database.ownerUrl);
    await session.query(`BEGIN; CREATE TABLE ${table} ()`);
    const replica = spawnReplica(t, database.ownerUrl, ['--auto-migrate']);
    const isWaiting = async (): Promise<boolean> =>
      (await session.query('SELECT 1 FROM pg_locks WHERE NOT granted')).rows.length > 0;
    await eventually(isWaiting, WITHIN_MS, 'the migration');
    await postgres.restart(mode);
    await session.end();
    await replica.ready();
    matches(t, replica.output, /Waiting for the database.*Database migrated/s);
  });
}

t.test('an error that waiting cannot resolve ends the start immediately', async (t) => {
  const { url, name } = await cluster.database();
  const replica = spawnReplica(t, url.replace(name, 'missing'));
  t.equal(await replica.ended(), 1);
  matches(t, replica.output, containing('the database in the URL does not exist'));
  t.notMatch(replica.output, 'Waiting for the database');
});

t.test('a signal ends the wait without the grace period', async (t) => {
  const { url } = await cluster.database();
  await postgres.halt();
  const replica = spawnReplica(t, url, ['--shutdown-grace', '2m']);
  await untilLogged(replica, 'Waiting for the database');
  replica.signal('SIGTERM');
  await eventually(() => replica.exited, WITHIN_MS, 'the exit');
  t.equal(await replica.ended(), 0);
});
