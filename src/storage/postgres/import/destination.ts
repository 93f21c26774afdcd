/** What a role finds in the database that an import is for. */
import type { DatabaseAccess } from '../connection/client-config.js';
import { connected } from '../migration/migrate.js';

export interface Destination {
  /** Tables for which the role lacks a privilege that a server needs. */
  readonly unwritable: readonly string[];
  /** Identifies the database. Undefined if it has no tables, or some are unwritable. */
  readonly epoch?: string;
  /** The hash of the last audit record. Empty if there is none. */
  readonly headHash?: string;
}

/** A server only reads the list of migrations, and can run without removing audit records. */
const TABLES = `
  SELECT relname::text AS name, bool_and(has_table_privilege(pg_class.oid, privilege)) AS usable
  FROM pg_class, unnest(ARRAY['SELECT', 'INSERT', 'UPDATE', 'DELETE']) AS privilege
  WHERE relname LIKE 'halo\\_%' AND relkind IN ('r', 'p') AND pg_table_is_visible(pg_class.oid)
    AND (privilege = 'SELECT' OR relname <> 'halo_schema_migrations')
    AND (privilege IN ('SELECT', 'INSERT') OR relname <> 'halo_audit')
  GROUP BY relname ORDER BY relname`;
const IDENTITY = 'SELECT epoch, hash AS "headHash" FROM halo_store, halo_audit_head';

export function inspectDestination(access: DatabaseAccess): Promise<Destination> {
  return connected(access, async (client) => {
    const { rows } = await client.query<{ name: string; usable: boolean }>(TABLES);
    const unwritable = rows.filter(({ usable }) => !usable).map(({ name }) => name);
    if (rows.length === 0 || unwritable.length > 0) return { unwritable };
    const [identity] = (await client.query<Omit<Destination, 'unwritable'>>(IDENTITY)).rows;
    return { unwritable, ...identity };
  });
}
