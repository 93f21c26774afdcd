/**
 * Lets an operator start a new epoch after a restore. Replicas that are running during a restore do
 * this themselves, but those that start later cannot detect it.
 */
import type { Random } from '#runtime/random.js';
import { DatabaseError } from '../database-error.js';
import { connected, type MigrationOptions, plan } from '../migration/migrate.js';
import { mintEpoch } from '../tables/store-row.js';

export interface ReplacedEpoch {
  readonly from: string;
  readonly to: string;
}

const REPLACE = `
  WITH before AS (SELECT epoch FROM halo_store FOR UPDATE)
  UPDATE halo_store SET epoch = $1 FROM before RETURNING before.epoch AS old`;

/** Running replicas then replay everything. Throws `schema_behind` for an empty database. */
export async function replaceEpoch(
  options: MigrationOptions,
  random: Random,
): Promise<ReplacedEpoch> {
  const { version } = await plan(options);
  if (version === 0) {
    throw new DatabaseError(
      'schema_behind',
      'The database is not initialized: run halo-server migrate.',
    );
  }
  return connected(options, async (client) => {
    const to = mintEpoch(random);
    const { rows } = await client.query<{ old: string }>(REPLACE, [to]);
    return { from: rows[0]?.old ?? '', to };
  });
}
