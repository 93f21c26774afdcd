/** Removes the oldest audit records from PostgreSQL, with no more than the role's own rights. */
import type { ChainRemoval } from '../../evidence-store.js';
import { flag, integer } from '../../sql.js';
import { StoreError } from '../../store-error.js';
import type { Connections, Statement } from '../connection/pool.js';
import { BLOCK_RECORDS } from './search-index.js';

/** The first format in which the audit log need not start at record 0. */
export const TRIMMED_FORMAT = 3;

const OBSTACLES: Statement = {
  name: 'halo_audit_removal_obstacles',
  text: `
    SELECT write_format >= ${TRIMMED_FORMAT}, has_table_privilege('halo_audit', 'DELETE')
    FROM halo_store`,
};

/**
 * One statement, so the log never starts inside a range. The hash keeps a restored database from
 * losing records that differ from the archived ones.
 */
const REMOVE: Statement = {
  name: 'halo_audit_remove',
  text: `
    WITH allowed AS (
      SELECT FROM halo_store AS s, halo_audit_head AS h, halo_audit AS a
      WHERE s.write_format >= ${TRIMMED_FORMAT} AND a.seq = $2 AND a.hash = $3 AND a.seq < h.seq
        AND $1 = (SELECT min(seq) FROM halo_audit)
    ), named AS (
      UPDATE halo_audit_head SET chain = a.hash FROM halo_audit AS a, allowed WHERE a.seq = 0
    ), blocks AS (
      DELETE FROM halo_audit_blocks USING allowed WHERE block < ($2 + 1) / ${BLOCK_RECORDS}
    ), marks AS (
      DELETE FROM halo_audit_marks USING allowed WHERE block < ($2 + 1) / ${BLOCK_RECORDS}
    ), records AS (
      DELETE FROM halo_audit USING allowed WHERE seq BETWEEN $1 AND $2
    )
    SELECT count(*) FROM allowed`,
};

export function chainRemoval(connections: Connections): ChainRemoval {
  return {
    obstacle: async () => {
      const [row = []] = await connections.read(OBSTACLES, []);
      if (!flag(row, 0)) return 'format';
      return flag(row, 1) ? undefined : 'privilege';
    },
    remove: async ({ from, to, lastHash }) => {
      const [row = []] = await connections.write(REMOVE, [from, to, lastHash]);
      if (integer(row, 0) > 0) return;
      const message = `Records ${from} to ${to} are not the oldest of this audit log.`;
      throw new StoreError('write_refused', message);
    },
  };
}
