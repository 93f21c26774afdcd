/**
 * Values that expire by the database clock. Index: the primary key; the sweep uses halo_kv_expiry.
 * An expired row is treated as absent until the sweep or a new value removes it.
 */

import { flag, integerOrNull, type Row, text } from '../../sql.js';
import type { KeyValue, KvChange, KvEntry } from '../../store.js';
import { StoreError } from '../../store-error.js';
import type { Connections, Statement, Write } from '../connection/pool.js';
import { serverError } from '../database-error.js';

const LIVE = '(expires_at IS NULL OR expires_at > clock_timestamp())';
const EXPIRES_MS = "(date_part('epoch', expires_at) * 1000)::int8";

const GET: Statement = {
  name: 'halo_kv_get',
  text: `SELECT key, value, ${EXPIRES_MS} FROM halo_kv WHERE key = ANY($1::text[]) AND ${LIVE}`,
};

/** In key order, to prevent deadlocks. Expired rows are locked too. */
export const LOCK_VALUES: Statement = {
  name: 'halo_kv_lock',
  text: `
    SELECT key, value, ${EXPIRES_MS}, ${LIVE} FROM halo_kv
    WHERE key = ANY($1::text[]) ORDER BY key FOR UPDATE`,
};

const DELETE: Statement = {
  name: 'halo_kv_delete',
  text: 'DELETE FROM halo_kv WHERE key = ANY($1::text[])',
};

/** Omits the expired rows that `LOCK_VALUES` returns. */
export function readEntries(rows: readonly Row[]): Map<string, KvEntry> {
  const entries = new Map<string, KvEntry>();
  for (const row of rows) {
    if (row.length > 3 && !flag(row, 3)) continue;
    entries.set(text(row, 0), { value: text(row, 1), expiresAtMs: integerOrNull(row, 2) });
  }
  return entries;
}

export function keyValue(connections: Connections): KeyValue {
  return {
    async get(keys) {
      return readEntries(keys.length === 0 ? [] : await connections.read(GET, [keys]));
    },
  };
}

/** The net effect of a unit of work's changes to one key. */
export interface FoldedValue {
  readonly key: string;
  readonly op: 'put' | 'delete' | 'raise';
  readonly value: string;
  readonly expiresAtMs: number | null;
  /** The first change is an `add`, so no live row may exist. */
  readonly mustBeFree: boolean;
}

/**
 * Folds the changes per key, since a statement can update a row only once, and sorts them by key to
 * prevent deadlocks.
 */
export function foldValues(changes: readonly KvChange[]): FoldedValue[] {
  const folded = new Map<string, FoldedValue>();
  for (const change of changes) {
    folded.set(change.key, foldValue(folded.get(change.key), change));
  }
  return [...folded.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
}

function foldValue(earlier: FoldedValue | undefined, change: KvChange): FoldedValue {
  const { key } = change;
  const mustBeFree = earlier?.mustBeFree ?? change.op === 'add';
  if (change.op === 'delete') {
    return { key, op: 'delete', value: '', expiresAtMs: null, mustBeFree };
  }
  if (change.op !== 'raise') {
    if (change.op === 'add' && earlier !== undefined && earlier.op !== 'delete') {
      throw new StoreError(
        'write_refused',
        'A transaction tried to insert a value that it has already written.',
      );
    }
    return { key, op: 'put', value: change.value, expiresAtMs: change.expiresAtMs, mustBeFree };
  }
  const to = safe(change.to);
  if (earlier === undefined || earlier.op === 'delete') {
    const op = earlier === undefined ? 'raise' : 'put';
    return { key, op, value: String(to), expiresAtMs: change.expiresAtMs, mustBeFree };
  }
  const value = String(Math.max(to, safe(Number(earlier.value))));
  return { ...earlier, value, expiresAtMs: later(earlier.expiresAtMs, change.expiresAtMs) };
}

function later(a: number | null, b: number | null): number | null {
  return a === null || b === null ? null : Math.max(a, b);
}

function safe(number: number): number {
  if (Number.isSafeInteger(number)) return number;
  throw new StoreError('write_refused', 'Only an integer below 2^53 can be raised.');
}

const INCOMING = `
  SELECT key, value, to_timestamp(expires_ms / 1000)
  FROM unnest($1::text[], $2::text[], $3::float8[]) AS c (key, value, expires_ms)`;

/** A live row violates halo_kv_pkey, and the unit of work is retried. */
const ADD_ALL: Statement = {
  name: 'halo_kv_add_all',
  text: `
    WITH expired AS (
      DELETE FROM halo_kv WHERE key = ANY($1::text[]) AND expires_at <= clock_timestamp()
      RETURNING 1
    )
    INSERT INTO halo_kv (key, value, expires_at)
    ${INCOMING} WHERE (SELECT count(*) FROM expired) >= 0 ORDER BY key`,
};

const PUT_ALL: Statement = {
  name: 'halo_kv_put_all',
  text: `
    INSERT INTO halo_kv (key, value, expires_at) ${INCOMING} ORDER BY key
    ON CONFLICT (key) DO UPDATE SET value = excluded.value, expires_at = excluded.expires_at`,
};

/**
 * A live row keeps the later of the two expiries, since its value may stay. The clock is read once
 * per row, under its lock.
 */
const RAISE_ALL: Statement = {
  name: 'halo_kv_raise_all',
  text: `INSERT INTO halo_kv AS kv (key, value, expires_at) ${INCOMING} ORDER BY key
    ON CONFLICT (key) DO UPDATE SET (value, expires_at) = (
      SELECT
        CASE WHEN now.ended THEN excluded.value
          ELSE greatest(kv.value::int8, excluded.value::int8)::text END,
        CASE WHEN now.ended THEN excluded.expires_at
          WHEN kv.expires_at IS NULL OR excluded.expires_at IS NULL THEN NULL
          ELSE greatest(kv.expires_at, excluded.expires_at) END
      FROM (SELECT coalesce(kv.expires_at <= clock_timestamp(), false) AS ended) AS now)`,
};

/** Whether `ADD_ALL` found a live row. */
export function isLiveRowConflict(error: unknown): boolean {
  const reported = serverError(error);
  return reported?.code === '23505' && reported.constraint === 'halo_kv_pkey';
}

/** At most four statements, however many changes. */
export function writeValues(changes: readonly FoldedValue[]): Write[] {
  const free = changes.filter((change) => change.mustBeFree);
  const puts = changes.filter((change) => change.op === 'put' && !change.mustBeFree);
  const raises = changes.filter((change) => change.op === 'raise');
  const deletes = changes.filter((change) => change.op === 'delete');
  return [
    ...(free.length === 0 ? [] : [statementFor(ADD_ALL, free)]),
    ...(puts.length === 0 ? [] : [statementFor(PUT_ALL, puts)]),
    ...(raises.length === 0 ? [] : [statementFor(RAISE_ALL, raises)]),
    ...(deletes.length === 0 ? [] : [[DELETE, [deletes.map(({ key }) => key)]] as const]),
  ];
}

function statementFor(statement: Statement, changes: readonly FoldedValue[]): Write {
  const values = changes.map(({ value }) => value);
  const expiries = changes.map(({ expiresAtMs }) => expiresAtMs);
  return [statement, [changes.map(({ key }) => key), values, expiries]];
}
