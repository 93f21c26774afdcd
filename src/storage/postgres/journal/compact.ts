/** Removes obsolete records from a stream while replicas run: see `superseded.ts`. */
import type pg from 'pg';
import { delay, systemClock } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import type { SupersededRecords } from '../../superseded.js';
import { connected, type MigrationOptions } from '../migration/migrate.js';

/** A few megabytes of bodies. */
const PAGE_MAX = 10_000;
/**
 * The pause between removing `first` and `second` (see `SupersededRecords.ids`). A replay reads
 * page by page, and one that saw a `first` record must also find its `second` counterpart, so this
 * lets running replays finish.
 */
const PAUSE_MS = 60_000;

/** Index for both statements: the primary key (stream, id). */
const PAGE = `
  SELECT id, key, batch, body, (date_part('epoch', clock_timestamp()) * 1000)::int8 AS time
  FROM halo_journal WHERE stream = $1 AND id > $2 ORDER BY id LIMIT ${PAGE_MAX}`;
const REMOVE = `
  DELETE FROM halo_journal WHERE stream = $1 AND id = ANY($2::int8[]) AND key IS NULL`;

interface JournalRow {
  readonly id: string;
  readonly key: string | null;
  readonly batch: string;
  readonly body: string;
  readonly time: string;
}

/** Resolves with the number of records removed. */
export async function compactStream(
  options: MigrationOptions,
  records: SupersededRecords,
  pauseMs = PAUSE_MS,
): Promise<number> {
  const { stream } = records;
  await connected(options, async (client) => {
    for (let after = '0'; ; ) {
      const { rows } = await client.query<JournalRow>(PAGE, [stream, after]);
      for (const { id, time, ...row } of rows) {
        records.note({ stream, id: Number(id), ...row }, Number(time));
      }
      if (rows.length < PAGE_MAX) return;
      after = rows.at(-1)?.id ?? after;
    }
  });
  const { first, second } = records.ids();
  const taken = first.length + second.length;
  if (taken === 0) return 0;
  const minute = pauseMs >= PAUSE_MS ? '; this takes about a minute' : '';
  options.onWaiting?.(`Removing ${taken} obsolete records from ${stream}${minute}.`);
  await connected(options, (client) => remove(client, stream, first));
  // No connection is held during the pause, because an idle one may be closed.
  const allowExit = keepProcessAlive();
  await delay(systemClock, pauseMs);
  allowExit();
  await connected(options, (client) => remove(client, stream, second));
  return taken;
}

async function remove(client: pg.Client, stream: string, ids: readonly number[]): Promise<void> {
  for (let from = 0; from < ids.length; from += PAGE_MAX) {
    await client.query(REMOVE, [stream, ids.slice(from, from + PAGE_MAX)]);
  }
}
