/**
 * Compares the migrated schema with `schema.sql`, so that schema changes show up in review. After a
 * new migration, regenerate it with `HALO_UPDATE_SCHEMA=1 node
 * dist/test/storage/migrations-schema.test.js`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { migrate } from '#storage/postgres/migration/migrate.js';
import { readMigrations } from '#storage/postgres/migration/migrations.js';
import { startCluster } from '../fixtures/postgres/database.js';
import {
  findInstallation,
  hasPostgres,
  OLDEST_VERSION,
} from '../fixtures/postgres/installations.js';
import { dumpSchema } from './fixtures/schema-dump.js';

const EXPECTED = fileURLToPath(new URL('../../../test/storage/schema.sql', import.meta.url));
const HEAD =
  '-- The schema after all migrations, as test/storage/migrations-schema.test.ts reads it.\n\n';

const newest = (await findInstallation()).version;
const versions = new Set([newest, ...[OLDEST_VERSION].filter(hasPostgres)]);

for (const version of versions) {
  t.test(`the schema after all migrations is test/storage/schema.sql on ${version}`, async (t) => {
    const cluster = await startCluster({ version });
    t.teardown(() => cluster.stop());
    const { ownerUrl } = await cluster.database();
    const schema = HEAD + (await dumpSchema(ownerUrl));
    if (process.env.HALO_UPDATE_SCHEMA === '1') writeFileSync(EXPECTED, schema);
    t.equal(schema, readFileSync(EXPECTED, 'utf8'));
  });
}

t.test('migrating step by step gives the same schema as migrating all at once', async (t) => {
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const { ownerUrl: url } = await cluster.emptyDatabase();
  const all = readMigrations();
  for (const { version } of all) await migrate({ url, migrations: all.slice(0, version) });
  t.equal(HEAD + (await dumpSchema(url)), readFileSync(EXPECTED, 'utf8'));
});
