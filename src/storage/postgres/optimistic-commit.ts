/**
 * Commits a unit of work in one round trip, if it locks nothing and writes only audit events.
 *
 * It is decided on the caller's view and an estimate of the database's clock. One statement then
 * checks that both still hold and, only if so, enqueues the events. Otherwise nothing is written,
 * and the caller falls back to a locking commit.
 */

import type { Clock } from '#runtime/time/clock.js';
import { envelopeFormatOf } from '../envelope.js';
import { flag, integer, type Row } from '../sql.js';
import type { Changes, Committed, Locked, Position, UnitOfWork } from '../store.js';
import {
  ENQUEUE_ROWS,
  isOutboxIdConflict,
  isOutboxLoss,
  type OutboxWriters,
} from './audit/outbox.js';
import type { Connections, Session, Statement } from './connection/pool.js';
import { DURABLE, ROUND_TRIP_MAX_MS, runStandalone } from './connection/transaction.js';
import { outcomeUnknown, provesRollback } from './database-error.js';

/**
 * How far the estimate may lag behind the database's clock. A locking commit is also decided a few
 * milliseconds before it commits; this keeps a stalled process from adding much to that.
 */
const CLOCK_LAG_MAX_MS = 100;
/**
 * After a miss, this many commits skip the attempt, so that a busy stream does not double the cost.
 */
const SKIPPED_AFTER_MISS = 8;

/**
 * `is_current` is true if a catch-up read in the insert's snapshot would find nothing new. Index:
 * the journal's primary key, one descent per stream.
 */
const ENQUEUE_IF_CURRENT: Statement = {
  name: 'halo_evidence_enqueue_if_current',
  text: `
    WITH store AS MATERIALIZED (
      SELECT now.ms, (${DURABLE}) AS durable,
        epoch = $7 AND write_format = $8 AND NOT pg_is_in_recovery()
        AND (date_part('epoch', pg_postmaster_start_time()) * 1000000)::int8 = $9::int8
        AND now.ms - $10::int8 BETWEEN 0 AND ${CLOCK_LAG_MAX_MS}
        AND NOT EXISTS (
          SELECT FROM unnest($11::text[], $12::int8[], $13::text[]) AS c (stream, id, batch)
          LEFT JOIN LATERAL (
            SELECT j.id, j.batch FROM halo_journal j
            WHERE j.stream = c.stream ORDER BY j.id DESC LIMIT 1
          ) newest ON true
          WHERE coalesce(newest.id, 0) <> c.id OR coalesce(newest.batch, '') <> c.batch
        ) AS is_current
      FROM halo_store, (SELECT (date_part('epoch', clock_timestamp()) * 1000)::int8 AS ms) now
    ), queued AS (${ENQUEUE_ROWS} WHERE (SELECT is_current FROM store) ORDER BY n)
    SELECT ms, is_current, durable FROM store`,
};

/** The database's last reported values, and the monotonic time of their arrival. */
interface Observed {
  readonly storeTimeMs: number;
  readonly writeFormat: number;
  readonly atMs: number;
}

const NOTHING_READ = { records: [], kv: new Map(), documents: new Map() } as const;

export class OptimisticCommitter {
  private observed: Observed | undefined;
  private commitsToSkip = 0;

  constructor(
    private readonly connections: Connections,
    private readonly outbox: OutboxWriters,
    private readonly clock: Clock,
  ) {}

  observe({ storeTimeMs, writeFormat }: Omit<Observed, 'atMs'>): void {
    this.observed = { storeTimeMs, writeFormat, atMs: this.clock.monotonicMs() };
  }

  /** Returns undefined if nothing was written, and the caller must use a locking commit. */
  async commit(
    work: UnitOfWork,
    decide: (locked: Locked) => Changes,
  ): Promise<Committed | undefined> {
    if (readsFirst(work) || this.observed === undefined) return undefined;
    if (this.commitsToSkip > 0) {
      this.commitsToSkip -= 1;
      return undefined;
    }
    return this.connections.use((session) => this.attempt(session, work, decide));
  }

  private async attempt(
    session: Session,
    { position }: UnitOfWork,
    decide: (locked: Locked) => Changes,
  ): Promise<Committed | undefined> {
    const { writeFormat, atMs, storeTimeMs: observedMs } = this.observed as Observed;
    // Counted from the arrival of the response, so that the estimate is not ahead of the database's
    // clock.
    const storeTimeMs = observedMs + Math.floor(this.clock.monotonicMs() - atMs);
    const known = { position, storeTimeMs, writeFormat: envelopeFormatOf(writeFormat) };
    const changes = decide({ ...NOTHING_READ, ...known });
    if (!onlyRecords(changes)) return undefined;
    const outbox = this.outbox.begin(changes.evidence ?? [], position.epoch);
    const values = [
      ...(outbox.writes[0]?.[1] ?? []),
      ...expected(position, writeFormat, storeTimeMs),
    ];
    const isSent = !session.isBroken;
    let row: Row | undefined;
    try {
      [row] = await runStandalone(session, ENQUEUE_IF_CURRENT, values, ROUND_TRIP_MAX_MS);
    } catch (error) {
      if (isSent && !provesRollback(error)) throw outcomeUnknown(error);
      outbox.rolledBack();
      // The locking commit handles a restore or a reset sequence.
      if (isOutboxLoss(error) || isOutboxIdConflict(error)) return undefined;
      throw error;
    }
    if (row === undefined || !flag(row, 1)) {
      outbox.rolledBack();
      this.commitsToSkip = SKIPPED_AFTER_MISS;
      return undefined;
    }
    outbox.committed();
    this.observe({ storeTimeMs: integer(row, 0), writeFormat });
    return { records: [], position, storeTimeMs };
  }
}

function readsFirst({ streams, kv = [], documents = [], rows = [], fence }: UnitOfWork): boolean {
  return streams.length + kv.length + documents.length + rows.length > 0 || fence !== undefined;
}

function onlyRecords({ evidence = [], usesReserve: _, ...others }: Changes): boolean {
  return evidence.length > 0 && Object.values(others).every((list) => list.length === 0);
}

/** Parameters 7 to 13 of `ENQUEUE_IF_CURRENT`. */
function expected(position: Position, writeFormat: number, storeTimeMs: number): unknown[] {
  const cursors = Object.values(position.cursors);
  return [
    position.epoch,
    writeFormat,
    position.serverStart || '0',
    storeTimeMs,
    Object.keys(position.cursors),
    cursors.map(({ id }) => id),
    cursors.map(({ batch }) => batch),
  ];
}
