/**
 * Counters, which change by a delta, and last-seen times, which only advance. Index: the primary
 * keys.
 */

import { integer, integerOrNull, text } from '../../sql.js';
import type { Count, Counted, CounterChange } from '../../store.js';
import type { Connections, Statement, Write } from '../connection/pool.js';

/**
 * Reads the clock once per existing row, under its lock. With two readings, a counter that expired
 * between them would get a new expiry but keep its old count. `newEnd` is the SQL expiry of a
 * counter that restarts at `now.at`.
 */
function addTo(newEnd: string): string {
  return `
  ON CONFLICT (key) DO UPDATE SET (count, expires_at) = (
    SELECT GREATEST(-${Number.MAX_SAFE_INTEGER}, LEAST(${Number.MAX_SAFE_INTEGER},
        excluded.count + CASE WHEN c.expires_at <= now.at THEN 0 ELSE c.count END)),
      CASE WHEN c.expires_at <= now.at THEN ${newEnd} ELSE c.expires_at END
    FROM (SELECT clock_timestamp() AS at) AS now)`;
}

const ADD_ALL: Statement = {
  name: 'halo_counters_add_all',
  text: `
    INSERT INTO halo_counters AS c (key, count, expires_at)
    SELECT key, delta, to_timestamp(expires_ms / 1000)
    FROM unnest($1::text[], $2::int8[], $3::float8[]) AS i (key, delta, expires_ms)
    ORDER BY key
    ${addTo('excluded.expires_at')}`,
};

/**
 * The TTL starts when the row is written. Otherwise a call that waited for the lock could create a
 * counter that has already expired, and the next call would start from 0 again.
 */
const COUNT: Statement = {
  name: 'halo_counters_count',
  text: `
    INSERT INTO halo_counters AS c (key, count, expires_at)
    SELECT key, delta, statement_timestamp() + ttl_ms * interval '1 millisecond'
    FROM unnest($1::text[], $2::int8[], $3::float8[]) AS i (key, delta, ttl_ms)
    ORDER BY key
    ${addTo('now.at + (excluded.expires_at - statement_timestamp())')}
    RETURNING key, count, (date_part('epoch', expires_at) * 1000)::int8`,
};

const GET: Statement = {
  name: 'halo_counters_get',
  text: `
    SELECT key, count FROM halo_counters
    WHERE key = ANY($1::text[]) AND (expires_at IS NULL OR expires_at > clock_timestamp())`,
};

/**
 * Sums the changes per key, since a statement can update a row only once. The first sets the
 * expiry.
 */
function addedUp<Change extends { readonly key: string; readonly delta: number }>(
  changes: readonly Change[],
): Change[] {
  const sums = new Map<string, Change>();
  for (const change of changes) {
    const earlier = sums.get(change.key);
    const delta = change.delta + (earlier?.delta ?? 0);
    sums.set(change.key, { ...(earlier ?? change), delta });
  }
  return [...sums.values()];
}

export function writeCounters(changes: readonly CounterChange[]): Write[] {
  if (changes.length === 0) return [];
  const all = addedUp(changes);
  const columns = [all.map(({ key }) => key), all.map(({ delta }) => delta)];
  return [[ADD_ALL, [...columns, all.map(({ expiresAtMs }) => expiresAtMs)]]];
}

/** Omits counters that are absent or have expired. */
export async function getCounters(
  connections: Connections,
  keys: readonly string[],
): Promise<Map<string, number>> {
  const rows = keys.length === 0 ? [] : await connections.read(GET, [keys]);
  return new Map(rows.map((row) => [text(row, 0), integer(row, 1)]));
}

/** See `Store.count`. If the response is lost, the counts may have been applied. */
export async function count(
  connections: Connections,
  counts: readonly Count[],
): Promise<Map<string, Counted>> {
  const all = addedUp(counts);
  const columns = [
    all.map(({ key }) => key),
    all.map(({ delta }) => delta),
    all.map(({ ttlMs }) => ttlMs),
  ];
  const rows = all.length === 0 ? [] : await connections.write(COUNT, columns);
  return new Map(
    rows.map((row) => [
      text(row, 0),
      { value: integer(row, 1), expiresAtMs: integerOrNull(row, 2) },
    ]),
  );
}

/**
 * Sorted, so that two replicas' batches cannot deadlock. A time that does not advance is not
 * written, which avoids a dead row version.
 */
const RECORD_LAST_SEEN: Statement = {
  name: 'halo_device_seen_record',
  text: `
    INSERT INTO halo_device_seen AS s (device, seen_at)
    SELECT device, to_timestamp(seen_ms / 1000)
    FROM unnest($1::text[], $2::float8[]) AS i (device, seen_ms) ORDER BY device
    ON CONFLICT (device) DO UPDATE SET seen_at = excluded.seen_at
    WHERE s.seen_at < excluded.seen_at`,
};

const GET_LAST_SEEN: Statement = {
  name: 'halo_device_seen_get',
  text: `
    SELECT device, (date_part('epoch', seen_at) * 1000)::int8
    FROM halo_device_seen WHERE device = ANY($1::text[])`,
};

export async function recordLastSeen(
  connections: Connections,
  seenAtMs: ReadonlyMap<string, number>,
): Promise<void> {
  if (seenAtMs.size === 0) return;
  await connections.write(RECORD_LAST_SEEN, [[...seenAtMs.keys()], [...seenAtMs.values()]]);
}

export async function getLastSeen(
  connections: Connections,
  ids: readonly string[],
): Promise<Map<string, number>> {
  const rows = ids.length === 0 ? [] : await connections.read(GET_LAST_SEEN, [ids]);
  return new Map(rows.map((row) => [text(row, 0), integer(row, 1)]));
}
