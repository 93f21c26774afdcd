/**
 * Acquires a migration's table locks. All later queries, even reads, queue behind a waiting
 * migration, so it waits only briefly, rolls back and retries later, for example until a dump
 * finishes.
 */
import type pg from 'pg';
import { DatabaseError, serverError } from '../database-error.js';

/** After this the migration fails, and its orchestrator retries it. */
export const WAIT_MAX_MS = 300_000;
/**
 * Short, because reads queue behind the waiting migration, and authentication fails on state older
 * than a second.
 */
const TABLE_LOCK_MS = 250;
/** Autovacuum cancels itself for a session that has waited for a second. */
const VACUUM_LOCK_MS = 1_200;
const PAUSE_MS = 2_000;

/**
 * Disables timeouts meant for ordinary queries. `transaction_timeout` exists from PostgreSQL 17 on.
 */
export const UNBOUNDED = `
  SELECT set_config(name, '0', true) FROM pg_settings
  WHERE name IN ('statement_timeout', 'transaction_timeout')`;
/** Sleeps on the server, since an idle connection may be closed and the process would then exit. */
const PAUSE = `BEGIN; ${UNBOUNDED}; SELECT pg_sleep(${PAUSE_MS / 1_000}); COMMIT`;

const HOLDERS = `
  SELECT DISTINCT l.virtualtransaction AS transaction, a.usename IS NULL AS vacuum,
    CASE WHEN l.pid IS NULL THEN 'a prepared transaction'
      WHEN a.usename IS NULL THEN format('process %s (autovacuum)', l.pid)
      ELSE format('process %s (%s)', l.pid, concat_ws(', ', nullif(application_name, ''), usename))
    END AS who
  FROM pg_locks l
  JOIN pg_class c ON c.oid = l.relation AND c.relname LIKE 'halo\\_%'
  JOIN pg_database d ON d.oid = l.database AND d.datname = current_database()
  LEFT JOIN pg_stat_activity a ON a.pid = l.pid
  WHERE l.granted AND l.pid IS DISTINCT FROM pg_backend_pid()
  ORDER BY who`;

interface Holder {
  readonly transaction: string;
  readonly vacuum: boolean;
  readonly who: string;
}

export interface LockWaitOptions {
  /** Reports the sessions that hold the locks, each time they change. */
  readonly onWaiting?: (message: string) => void;
  /** Runs `work` on a new connection. */
  readonly connected: <T>(work: (client: pg.Client) => Promise<T>) => Promise<T>;
}

/** Retries `attempt`, which receives its lock timeout, while it fails with `tables_in_use`. */
export async function retryOnLockTimeout<T>(
  { onWaiting, connected }: LockWaitOptions,
  attempt: (client: pg.Client, lockMs: number) => Promise<T>,
): Promise<T> {
  let lockMs = TABLE_LOCK_MS;
  let reported = '';
  for (let pausedMs = 0; ; pausedMs += PAUSE_MS) {
    try {
      return await connected((client) => attempt(client, lockMs));
    } catch (error) {
      if (!isInUse(error) || pausedMs >= WAIT_MAX_MS) throw error;
    }
    const holders = await connected(pause);
    const isVacuum = holders.length > 0 && holders.every(({ vacuum }) => vacuum);
    lockMs = isVacuum ? VACUUM_LOCK_MS : TABLE_LOCK_MS;
    const who = holders.map((holder) => holder.who).join(', ');
    if (who !== '' && who !== reported)
      onWaiting?.(`Waiting for tables that are in use by ${who}.`);
    reported = who;
  }
}

/** Resolves with the transactions that held a lock both before and after the pause. */
async function pause(client: pg.Client): Promise<Holder[]> {
  const { rows } = await client.query<Holder>(HOLDERS);
  const before = new Set(rows.map(({ transaction }) => transaction));
  await client.query(PAUSE);
  const still = (await client.query<Holder>(HOLDERS)).rows;
  return still.filter(({ transaction }) => before.has(transaction));
}

function isInUse(error: unknown): boolean {
  return error instanceof DatabaseError && error.code === 'tables_in_use';
}

/** A lock timeout or a deadlock. */
export function isLockTimeout(error: unknown): boolean {
  return ['55P03', '40P01'].includes(serverError(error)?.code ?? '');
}

export function tablesInUse(): DatabaseError {
  const message = 'The tables are in use, or another migration is running: nothing was changed.';
  return new DatabaseError('tables_in_use', message);
}
