/**
 * Rows that a unit of work expects not to exist (`RowKey.isNew`). Locking one would write it twice,
 * so it is looked up and then inserted, and the primary key catches a concurrent insert. See
 * docs/internals/adr/0007-new-rows.md. Index: the primary key.
 */
import { type Row, text } from '../../sql.js';
import { type DocumentKey, documentName } from '../../store.js';
import type { Session, Statement, Write } from '../connection/pool.js';
import { ROUND_TRIP_MAX_MS } from '../connection/transaction.js';
import { serverError } from '../database-error.js';
import {
  COLUMNS,
  type FoldedDocument,
  INCOMING,
  INSERT_DOCUMENTS,
  keyColumns,
  putColumns,
  writeDocuments,
} from './documents.js';

/**
 * The insert breaks the lock order and can deadlock. Its lock timeout is far below
 * `deadlock_timeout` (1 s), but longer than extending a table takes.
 */
const INSERT_LOCK_MS = 20;
const UNIQUE_VIOLATION = '23505';
const LOCK_NOT_AVAILABLE = '55P03';

/** Includes expired rows, which would also conflict with the insert. */
const EXISTS = '(SELECT true FROM halo_documents d WHERE d.kind = w.kind AND d.id = w.id)';

/** A condition on the parameters of `keyColumns`. */
export const NONE_EXISTS = `NOT EXISTS (
    SELECT FROM unnest($1::text[], $2::text[]) AS w (kind, id) WHERE ${EXISTS})`;

/**
 * Locks the rows that exist after all. It breaks the lock order, so it does not wait: the columns
 * of a row that is locked are null.
 */
const LOCK_EXISTING: Statement = {
  name: 'halo_documents_lock_existing',
  text: `
    SELECT ${COLUMNS} FROM unnest($1::text[], $2::text[]) AS w (kind, id)
    LEFT JOIN LATERAL (
      SELECT * FROM halo_documents d WHERE d.kind = w.kind AND d.id = w.id FOR UPDATE SKIP LOCKED
    ) d ON true
    WHERE ${EXISTS}`,
};

/** A condition that runs once, before the first row. Its setting lasts for the transaction. */
export const SHORTEN_LOCK_WAIT = `
    (SELECT set_config('lock_timeout', '${INSERT_LOCK_MS}', true)) IS NOT NULL`;

const INSERT: Statement = {
  name: 'halo_documents_insert_new',
  text: `${INSERT_DOCUMENTS} ${INCOMING} WHERE ${SHORTEN_LOCK_WAIT}`,
};

export interface NewRows {
  /** The rows that exist, as for a repeated ID. They are now locked. */
  readonly found: readonly Row[];
  readonly absent: readonly DocumentKey[];
}

/** Returns undefined if a row exists and another transaction has locked it. */
export async function lookUpNewRows(
  session: Session,
  keys: readonly DocumentKey[],
): Promise<NewRows | undefined> {
  if (keys.length === 0) return { found: [], absent: keys };
  const found = await session.send(LOCK_EXISTING, keyColumns(keys), ROUND_TRIP_MAX_MS);
  if (found.length === 0) return { found, absent: keys };
  if (found.some(([kind]) => kind === null)) return undefined;
  const names = new Set(found.map((row) => documentName({ kind: text(row, 0), id: text(row, 1) })));
  return { found, absent: keys.filter((key) => !names.has(documentName(key))) };
}

/** Like `writeDocuments`, but uses a plain insert for the unlocked rows in `absent`. */
export function writeWithNew(
  changes: readonly FoldedDocument[],
  absent: readonly DocumentKey[],
): Write[] {
  const names = new Set(absent.map(documentName));
  const inserts: FoldedDocument[] = [];
  const others: FoldedDocument[] = [];
  for (const change of changes) {
    if (!names.has(documentName(change))) others.push(change);
    else if (change.put !== undefined) inserts.push(change);
  }
  const writes = writeDocuments(others);
  return inserts.length === 0 ? writes : [...writes, [INSERT, putColumns(inserts)]];
}

/** Whether another transaction has inserted one of the rows, or is inserting it. */
export function isInsertConflict(error: unknown): boolean {
  const { code, constraint } = serverError(error) ?? {};
  const isTaken = code === UNIQUE_VIOLATION && constraint === 'halo_documents_pkey';
  return isTaken || code === LOCK_NOT_AVAILABLE;
}
