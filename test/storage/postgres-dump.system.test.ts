/** The dump and restore commands of the manual, run around an upgrade. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { check, migrate } from '#storage/postgres/migration/migrate.js';
import { readMigrations } from '#storage/postgres/migration/migrations.js';
import { requireInstalled } from '../fixtures/installed.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { findPostgres, SUPERUSER } from '../fixtures/postgres/binaries.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { hasPostgres } from '../fixtures/postgres/installations.js';
import { mustRunSync } from '../fixtures/programs/child.js';

const PAGE = readFileSync(
  new URL('../../../docs/operations/restore-a-database.md', import.meta.url),
  'utf8',
);

t.test('a dump from before an upgrade is restored, and can be upgraded again', async (t) => {
  if (!requireInstalled(t, 'PostgreSQL 15', hasPostgres(15))) return;
  const cluster = await startCluster({ version: 15 });
  t.teardown(() => cluster.stop());
  const { name, url, ownerUrl } = await cluster.database();
  const { host: PGHOST, port } = cluster.server;
  const env = {
    PATH: (await findPostgres(15)).bin,
    PGHOST,
    PGPORT: String(port),
    PGUSER: SUPERUSER,
  };
  const cwd = t.testdir();
  const run = (command = ''): void => {
    mustRunSync('/bin/sh', ['-c', command.replace(/\bhalos$/, name)], { cwd, env });
  };
  const [dump, restore] = (/^pg_dump [^`]+/m.exec(PAGE)?.[0] ?? '')
    .replaceAll('\\\n', '')
    .split('\n');
  const known = readMigrations();
  const sql = 'CREATE TABLE halo_later (id integer)';
  const migrations = [...known, { version: known.length + 1, name: 'later', minBinary: 1, sql }];
  const upgrade = () => migrate({ url: ownerUrl, migrations });
  run(dump);
  await upgrade();
  run('pg_restore --clean --if-exists --single-transaction halos.dump --dbname=halos');
  await rejectsWith(t, upgrade(), { message: /already exists.*repeat the restore/ });
  run(restore);
  matches(
    t,
    await check({ url }),
    { version: known.length },
    'the serving role has its privileges',
  );
  matches(t, await upgrade(), { applied: [{ name: 'later' }] });
});
