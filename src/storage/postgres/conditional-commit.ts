/**
 * The one statement of an optimistic commit: it checks what the unit of work was decided on and,
 * only if all of it holds, writes. It waits for no row that it checks: a locked one counts as
 * changed.
 */

import type { Clock } from '#runtime/time/clock.js';
import { DATABASE_FORMAT } from '../envelope.js';
import { type Assumed, CLOCK_LAG_MAX_MS, type Estimate } from '../optimistic/committer.js';
import { flag, integer, type Row } from '../sql.js';
import { type Changes, documentName, type Locked, type RowKey } from '../store.js';
import {
  ENQUEUE_ROWS,
  isOutboxIdConflict,
  isOutboxLoss,
  type OutboxWriters,
} from './audit/outbox.js';
import type { Connections, Session, Statement, Write } from './connection/pool.js';
import { DURABLE, ROUND_TRIP_MAX_MS, runStandalone } from './connection/transaction.js';
import { isSerializationFailure, outcomeUnknown, provesRollback } from './database-error.js';
import {
  foldDocuments,
  INCOMING,
  INSERT_DOCUMENTS,
  keyColumns,
  LIVE,
  OR_REPLACE,
  putColumns,
} from './tables/documents.js';
import { isInsertConflict, NONE_EXISTS, SHORTEN_LOCK_WAIT } from './tables/new-rows.js';
import { encodeTextArray } from './text-array.js';

/** A condition or a write of the statement, whose parameters are numbered from 1. */
interface Part {
  /** Identifies the part in the statement's name. */
  readonly letter: string;
  readonly text: string;
}

type Filled = readonly [part: Part, values: readonly unknown[]];

/** A catch-up read would find nothing new. Index: the journal's primary key. */
const IS_CURRENT: Part = {
  letter: 'c',
  text: `
    epoch = $1 AND NOT pg_is_in_recovery() AND write_format <= ${DATABASE_FORMAT}
    AND (date_part('epoch', pg_postmaster_start_time()) * 1000000)::int8 = $2::int8
    AND now.ms - $3::int8 BETWEEN 0 AND ${CLOCK_LAG_MAX_MS}
    AND NOT EXISTS (
      SELECT FROM unnest($4::text[], $5::int8[], $6::text[]) AS c (stream, id, batch)
      LEFT JOIN LATERAL (
        SELECT j.id, j.batch FROM halo_journal j
        WHERE j.stream = c.stream ORDER BY j.id DESC LIMIT 1
      ) newest ON true
      WHERE coalesce(newest.id, 0) <> c.id OR coalesce(newest.batch, '') <> c.batch
    )`,
};

/**
 * Locks the rows, and compares their newest versions; version 0 stands for an absent document. A
 * missing row cannot be locked, so it needs the placeholder that a locking commit leaves. Index:
 * the primary key.
 */
const ROWS_MATCH: Part = {
  letter: 'r',
  text: `
    cardinality($1::text[]) = (
      SELECT count(*)
      FROM unnest($1::text[], $2::text[], $3::int8[], $4::text[]) AS w (kind, id, version, body)
      CROSS JOIN LATERAL (
        SELECT d.version, d.body, d.expires_at FROM halo_documents d
        WHERE d.kind = w.kind AND d.id = w.id FOR UPDATE SKIP LOCKED
      ) d
      WHERE CASE WHEN ${LIVE} THEN d.version = w.version AND d.body = w.body
        ELSE w.version = 0 END
    )`,
};

const ARE_NEW: Part = { letter: 'n', text: NONE_EXISTS };
const IF_VALID = 'WHERE (SELECT is_valid FROM checked)';
const REPLACE: Part = {
  letter: 'p',
  text: `${INSERT_DOCUMENTS} ${INCOMING} ${IF_VALID} ${OR_REPLACE}`,
};
/** Rows that are not locked. The primary key catches one that exists. */
const INSERT: Part = {
  letter: 'i',
  text: `${INSERT_DOCUMENTS} ${INCOMING} ${IF_VALID} AND ${SHORTEN_LOCK_WAIT}`,
};
/** Rows that are neither locked nor compared. A wait for one ends as soon as that of an insert. */
const OVERWRITE: Part = { letter: 'o', text: `${INSERT.text} ORDER BY kind, id ${OR_REPLACE}` };
const ENQUEUE: Part = { letter: 'e', text: `${ENQUEUE_ROWS} ${IF_VALID} ORDER BY n` };

export class ConditionalCommit {
  /** The database's last reported time, and the monotonic time of its arrival. */
  private observed: (Estimate & { readonly atMs: number }) | undefined;

  constructor(
    private readonly connections: Connections,
    private readonly outbox: OutboxWriters,
    private readonly clock: Clock,
  ) {}

  observe({ storeTimeMs }: Pick<Locked, 'storeTimeMs'>): void {
    this.observed = { storeTimeMs, atMs: this.clock.monotonicMs() };
  }

  /** Counted from the arrival of a response, so that it is not ahead of the database's clock. */
  estimate(): Estimate | undefined {
    if (this.observed === undefined) return undefined;
    const { storeTimeMs, atMs } = this.observed;
    return { storeTimeMs: storeTimeMs + Math.floor(this.clock.monotonicMs() - atMs) };
  }

  commitIf(assumed: Assumed, changes: Changes): Promise<boolean> {
    return this.connections.useToWrite((session) => this.attempt(session, assumed, changes));
  }

  private async attempt(session: Session, assumed: Assumed, changes: Changes): Promise<boolean> {
    const outbox = this.outbox.begin(changes.evidence ?? [], assumed.position.epoch);
    const events = outbox.writes.map(([, values]): Filled => [ENQUEUE, values]);
    const writes = [...documentWrites(assumed, changes), ...events];
    const [statement, values] = statementOf(conditionsOf(assumed), writes);
    const isSent = !session.isBroken;
    let row: Row | undefined;
    try {
      [row] = await runStandalone(session, statement, values, ROUND_TRIP_MAX_MS);
    } catch (error) {
      if (isSent && !provesRollback(error)) throw outcomeUnknown(error);
      outbox.rolledBack();
      if (needsLocking(error)) return false;
      throw error;
    }
    if (row === undefined || !flag(row, 1)) {
      outbox.rolledBack();
      return false;
    }
    outbox.committed();
    this.observe({ storeTimeMs: integer(row, 0) });
    return true;
  }
}

/** Errors that the locking commit handles, such as a restore or a reset sequence. */
function needsLocking(error: unknown): boolean {
  const handled = [isOutboxLoss, isOutboxIdConflict, isInsertConflict, isSerializationFailure];
  return handled.some((matches) => matches(error));
}

function conditionsOf({ position, storeTimeMs, rows, documents }: Assumed): Filled[] {
  const cursors = Object.values(position.cursors);
  const store = [position.epoch, position.serverStart || '0', storeTimeMs];
  const streams = [
    Object.keys(position.cursors),
    cursors.map(({ id }) => id),
    cursors.map(({ batch }) => batch),
  ];
  const conditions: Filled[] = [[IS_CURRENT, [...store, ...streams]]];
  const locked = rows.filter((row) => writeOf(row) === REPLACE);
  if (locked.length > 0) {
    const found = locked.map((row) => documents.get(documentName(row)));
    const versions = `{${found.map((document) => document?.version ?? 0).join()}}`;
    const bodies = encodeTextArray(found.map((document) => document?.body ?? ''));
    conditions.push([ROWS_MATCH, [...keyColumns(locked), versions, bodies]]);
  }
  const absent = rows.filter(({ isNew }) => isNew);
  if (absent.length > 0) conditions.push([ARE_NEW, keyColumns(absent)]);
  return conditions;
}

function documentWrites({ rows }: Assumed, { documents = [] }: Changes): Filled[] {
  if (documents.length === 0) return [];
  const parts = new Map(rows.map((row) => [documentName(row), writeOf(row)]));
  const puts = foldDocuments(documents);
  return [REPLACE, INSERT, OVERWRITE].flatMap((part): Filled[] => {
    const own = puts.filter((put) => (parts.get(documentName(put)) ?? INSERT) === part);
    return own.length === 0 ? [] : [[part, putColumns(own)]];
  });
}

function writeOf({ isNew, isOverwritten }: RowKey): Part {
  if (isNew) return INSERT;
  return isOverwritten ? OVERWRITE : REPLACE;
}

/** By name. Each has only the parts that it needs, since an unused part costs time too. */
const statements = new Map<string, Statement>();

function statementOf(conditions: readonly Filled[], writes: readonly Filled[]): Write {
  const parts = [...conditions, ...writes];
  const name = `halo_commit_if_${parts.map(([{ letter }]) => letter).join('')}`;
  const statement = statements.getOrInsertComputed(name, () => {
    const texts = numbered(parts);
    const text = `
      WITH checked AS MATERIALIZED (
        SELECT now.ms, (${DURABLE}) AS durable,
          ${texts.slice(0, conditions.length).join(' AND ')} AS is_valid
        FROM halo_store, (SELECT (date_part('epoch', clock_timestamp()) * 1000)::int8 AS ms) now
      )${texts.slice(conditions.length).map(asQuery).join('')}
      SELECT ms, is_valid, durable FROM checked`;
    return { name, text };
  });
  return [statement, parts.flatMap(([, values]) => values)];
}

function asQuery(write: string, index: number): string {
  return `, write_${index} AS (${write})`;
}

/** The texts of the parts, with parameters that are numbered across all of them. */
function numbered(parts: readonly Filled[]): string[] {
  let before = 0;
  return parts.map(([{ text }, values]) => {
    const shifted = text.replace(/\$(\d+)/g, (_, number) => `$${before + Number(number)}`);
    before += values.length;
    return shifted;
  });
}
