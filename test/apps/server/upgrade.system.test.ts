import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHaloServer } from '#apps/server/commands/program.js';
import { COMMIT_WAIT_MS } from '#runtime/streams/freshness.js';
import { startReplicas } from '../../fixtures/programs/halo-cluster.js';
import {
  eventually,
  HaloServer,
  pause,
  READY_WITHIN_MS,
} from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';
import { olderBuild } from './fixtures/older-build.js';

t.test('an older and a newer binary run side by side until the upgrade is finished', async (t) => {
  const halo = await startReplicas(0);
  t.teardown(() => halo.stop());
  const { database, installation } = halo;
  const ownerFile = join(installation.directory, 'owner.url');
  writeFileSync(ownerFile, database.ownerUrl);
  const finish = () =>
    runInProcess(runHaloServer, ['migrate', '--finish', '--database-url-file', ownerFile]);
  const formats = async (): Promise<string[]> => {
    const rows = await database.sql('SELECT DISTINCT left(body, 5) AS head FROM halo_journal');
    return rows.map((row) => String(row['head'])).sort();
  };
  // Simulates a database that the older binary created and used.
  await database.sql('UPDATE halo_store SET write_format = 1');
  const olderProgram = olderBuild(1);
  const older = await HaloServer.start(installation, halo.storage(), [], olderProgram);
  t.teardown(() => older.stop('SIGKILL'));
  const newer = await halo.add();
  const first = await older.enroll();
  const second = await newer.enroll();
  for (const server of [older, newer]) {
    t.equal(await server.authenticate(first.credential), 'in');
    t.equal(await server.authenticate(second.credential), 'in');
  }
  t.strictSame(await formats(), ['{"v":'], 'the newer binary writes what the older can read');

  const rejected = await finish();
  t.equal(rejected.exitCode, 3);
  t.match(rejected.err, /rep_/, 'the replica that is too old is named');
  t.equal(await older.stop(), 0);
  // On a busy machine, a replica that could not deregister counts as live for a while longer.
  await eventually(async () => (await finish()).exitCode === 0, 30_000, 'the end of the upgrade');

  const third = await newer.enroll();
  t.strictSame(await formats(), ['[2,"d', '{"v":']);
  const fresh = await halo.add();
  for (const server of [newer, fresh]) {
    for (const { credential } of [first, second, third]) {
      t.equal(await server.authenticate(credential), 'in', 'both formats are read');
    }
  }
  const late = HaloServer.spawn(installation, halo.storage(), [], olderProgram);
  t.teardown(() => late.stop('SIGKILL'));
  await eventually(
    () => /incompatible|format/.test(late.output),
    READY_WITHIN_MS,
    'the format error',
  );
  t.notOk(late.output.includes('"Ready."'), 'an older binary never serves what it cannot read');
});

t.test('a record in a newer format makes a running replica unready', async (t) => {
  const halo = await startReplicas(1);
  t.teardown(() => halo.stop());
  const [server] = halo.servers as [HaloServer];
  const { credential } = await server.enroll();
  t.equal(await server.authenticate(credential), 'in');
  await halo.database.sql(
    `INSERT INTO halo_journal (stream, key, batch, body)
     SELECT stream, 'device/future', batch, '[3,"device"]' FROM halo_journal LIMIT 1`,
  );
  // Outlasts the read lease of the request above.
  await pause(COMMIT_WAIT_MS);
  t.equal(await server.authenticate(credential), 'store_unavailable');
  await eventually(async () => (await server.call('GET', '/readyz')).status === 503, 20_000);
  await halo.database.sql(`DELETE FROM halo_journal WHERE key = 'device/future'`);
  await eventually(async () => (await server.authenticate(credential)) === 'in', 15_000);
});

t.test('a binary older than the schema starts only if newer migrations allow it', async (t) => {
  const halo = await startReplicas(0);
  t.teardown(() => halo.stop());
  const { database, installation } = halo;
  await database.sql(`INSERT INTO halo_schema_migrations (version, min_binary, name)
    SELECT max(version) + 1, 1, 'additive' FROM halo_schema_migrations`);
  const accepted = await halo.add();
  t.equal(await accepted.authenticate((await accepted.enroll()).credential), 'in');
  await database.sql(`INSERT INTO halo_schema_migrations (version, min_binary, name)
    SELECT max(version) + 1, max(version) + 1, 'breaking' FROM halo_schema_migrations`);
  const rejected = HaloServer.spawn(installation, halo.storage());
  t.equal(await rejected.ended(), 3);
  t.match(rejected.output, /breaking/);
});
