/** Checks that the database server, its settings and the role support Halos's guarantees. */
import type pg from 'pg';
import { DatabaseError } from '../database-error.js';

const OLDEST_SERVER = 140_000;

const SUITABILITY = `
  SELECT current_setting('server_version_num')::integer AS version,
    current_setting('server_encoding') AS encoding,
    current_setting('synchronous_commit') AS commits,
    ARRAY(
      SELECT relname::text FROM pg_class
      WHERE relname LIKE 'halo\\_%' AND relkind IN ('r', 'p') AND pg_table_is_visible(oid)
        AND row_security_active(oid)
      ORDER BY relname) AS hidden`;
/** Unsafe settings that are common on disposable databases, so they are reported but allowed. */
const HAZARDS = `
  SELECT name FROM pg_settings WHERE name IN ('fsync', 'full_page_writes') AND setting = 'off'
  ORDER BY name`;
const NUMBERED = `
  SELECT 1 FROM pg_attribute WHERE attrelid = to_regclass('halo_evidence_outbox')
    AND attname = 'id' AND (attidentity <> '' OR atthasdef)`;
const WRITABLE = `
  SELECT pg_is_in_recovery() AS standby, current_setting('transaction_read_only') AS read_only`;

interface Suitability {
  readonly version: number;
  readonly encoding: string;
  readonly commits: string;
  /** Tables in which row-level security hides rows from this role. */
  readonly hidden: readonly string[];
}

/**
 * Throws `database_unsuitable`. With asynchronous commits, a crash that the server recovers from
 * without restarting could lose acknowledged writes undetected. Hidden rows would look absent.
 */
export async function requireSuitable(client: pg.Client): Promise<void> {
  const [found] = (await client.query<Suitability>(SUITABILITY)).rows;
  const { version = 0, encoding = '', commits = '', hidden = [] } = found ?? {};
  if (version < OLDEST_SERVER || encoding !== 'UTF8') {
    throw unsuitable(
      'Halos requires PostgreSQL 14 or newer and a UTF8 database; found version ' +
        `${Math.floor(version / 10_000)} with ${encoding}.`,
    );
  }
  if (commits === 'off') {
    throw unsuitable(
      'The database acknowledges commits before they are durable: synchronous_commit must not ' +
        'be off.',
    );
  }
  if (hidden.length > 0) {
    throw unsuitable(
      `Row level security hides rows from the role in the URL, in ${hidden.join(', ')}: ` +
        'ALTER TABLE … DISABLE ROW LEVEL SECURITY, or ALTER ROLE … BYPASSRLS.',
    );
  }
}

/**
 * Throws `database_unsuitable` if the outbox was copied without its ID sequence, so that no event
 * could be recorded. `migrate` repairs it.
 */
export async function requireOutboxSequence(client: pg.Client): Promise<void> {
  if ((await client.query(NUMBERED)).rows.length > 0) return;
  throw unsuitable(
    'The id column of halo_evidence_outbox has lost its sequence: run halo-server migrate.',
  );
}

/**
 * The durability settings that are off. With any of them, a crash of the database host can lose
 * data.
 */
export async function readHazards(client: pg.Client): Promise<string[]> {
  const { rows } = await client.query<{ name: string }>(HAZARDS);
  return rows.map(({ name }) => name);
}

export async function readOnlyReason(client: pg.Client): Promise<string | undefined> {
  const { rows } = await client.query<{ standby: boolean; read_only: string }>(WRITABLE);
  if (rows[0]?.standby === true) return 'it is a standby, or still in recovery';
  if (rows[0]?.read_only === 'on') return 'it is set to read-only';
  return undefined;
}

function unsuitable(message: string): DatabaseError {
  return new DatabaseError('database_unsuitable', message);
}
