/** The first query on a new connection: identifies the server and reads a few of its settings. */
import type pg from 'pg';
import { flag, integer, type Row, rawText, text } from '../../sql.js';
import { StoreError } from '../../store-error.js';
import { serverError } from '../database-error.js';
import { CONNECT_MAX_MS } from './client-config.js';
import { type ServerRun, serverRun } from './current-server.js';

export type QueryRow = (text: string) => Promise<Row>;

/** The server's start time in milliseconds, which distinguishes its runs. */
export const SERVER_START = "(date_part('epoch', pg_postmaster_start_time()) * 1000)::int8";
/**
 * A WAL file name starts with the timeline, and is correct immediately after a promotion.
 * `pg_control_checkpoint` reports the old timeline for minutes.
 */
const IDENTITY = `
  SELECT ${SERVER_START}, oid, pg_is_in_recovery(), system_identifier,
    CASE WHEN pg_is_in_recovery() THEN '' ELSE pg_walfile_name(pg_current_wal_lsn()) END
  FROM pg_database, pg_control_system() WHERE datname = current_database()`;
/** For managed services that deny access to the functions above. */
const PLAIN_IDENTITY = `
  SELECT ${SERVER_START}, oid, pg_is_in_recovery(), 0, ''
  FROM pg_database WHERE datname = current_database()`;
const TIMELINE_DIGITS = 8;

/**
 * Settings that not every server supports, so they cannot be startup options: a check every second
 * that a running statement's client is still connected (Linux), and disabling a
 * `transaction_timeout` meant for other programs (PostgreSQL 17).
 */
const SETTINGS = `
  SELECT CASE WHEN version() LIKE '%linux%'
      THEN set_config('client_connection_check_interval', '1000', false) END,
    CASE WHEN current_setting('transaction_timeout', true) <> '0'
      THEN set_config('transaction_timeout', '0', false) END`;

export interface ServerIdentity extends ServerRun {
  /** The database's OID. */
  readonly database: string;
}

/** Rejects with `store_unavailable` for a standby. */
export async function identify(query: QueryRow): Promise<ServerIdentity> {
  const row = await query(IDENTITY).catch((error: unknown) => {
    if (serverError(error)?.severity !== 'ERROR') throw error;
    return query(PLAIN_IDENTITY);
  });
  if (flag(row, 2)) {
    throw new StoreError('store_unavailable', 'The database is a standby or still in recovery.');
  }
  const timeline = Number.parseInt(text(row, 4).slice(0, TIMELINE_DIGITS), 16);
  const run = serverRun(BigInt(text(row, 3)), timeline || 0, integer(row, 0));
  return { ...run, database: text(row, 1) };
}

export async function handshake(query: QueryRow): Promise<ServerIdentity> {
  const [run] = await Promise.all([identify(query), query(SETTINGS)]);
  return run;
}

/** Each query times out after `CONNECT_MAX_MS`. */
export function rowQueryOf(client: pg.ClientBase): QueryRow {
  return async (text) => {
    const query = { text, rowMode: 'array' as const, types: rawText };
    const bounded = { ...query, query_timeout: CONNECT_MAX_MS };
    return (await client.query<(string | null)[]>(bounded)).rows[0] ?? [];
  };
}
