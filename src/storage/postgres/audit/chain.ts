/**
 * The audit log on PostgreSQL. One replica at a time drains the outbox: the one that gets a
 * transaction-level advisory lock, which is requested each time, never waited for, and released
 * when its transaction ends. That replica also locks the head row, as does any writer that bypasses
 * the outbox.
 */
import {
  type ChainedRecord,
  type ChainLinker,
  type ChainStatement,
  type ChainTail,
  checkFollows,
  type DrainResult,
  type EvidenceStore,
  type QueuedEvent,
  type StoredHead,
  tailAfter,
} from '../../evidence-store.js';
import { integer, type Row, text } from '../../sql.js';
import { StoreError } from '../../store-error.js';
import type { Connections, Session, Statement, Write } from '../connection/pool.js';
import {
  begin,
  commitTogether,
  ROUND_TRIP_MAX_MS,
  rollBack,
  settleAll,
} from '../connection/transaction.js';
import { lines, linesOf } from '../lines.js';
import { evidencePages, headOf } from './pages.js';
import { PrelinkedBatch } from './prelinked-batch.js';
import { chainRemoval } from './removal.js';
import { evidenceIndex } from './search-index.js';

/** "haloaudi" in ASCII. A collision with another advisory lock would only delay a drain. */
const DRAIN_LOCK = 0x68616c6f_61756469n;

/** Returns no row, without waiting, if another replica holds the drain lock or the head row. */
const TRY_HEAD: Statement = {
  name: 'halo_audit_try_head',
  text: `
    SELECT 1 FROM halo_audit_head AS h
    WHERE pg_try_advisory_xact_lock(${DRAIN_LOCK}) FOR UPDATE OF h SKIP LOCKED`,
};

const LOCK_HEAD: Statement = {
  name: 'halo_audit_lock_head',
  text: 'SELECT 1 FROM halo_audit_head AS h FOR UPDATE OF h',
};

/**
 * Reads the newest record and record 0. Index: the primary key of `halo_audit`. It must be separate
 * from the locking statement, which would see the newest head but look for its record in the
 * snapshot from before the wait.
 */
const TAIL: Statement = {
  name: 'halo_audit_tail_and_id',
  text: `
    SELECT h.seq, h.hash,
      coalesce((SELECT record FROM halo_audit a WHERE a.seq = h.seq AND a.hash = h.hash), ''),
      coalesce((SELECT hash FROM halo_audit a WHERE a.seq = 0), h.chain)
    FROM halo_audit_head AS h`,
};

const QUEUED_COLUMNS = `
  o.id, o.ref, o.record, o.writer, o.writer_count, o.mac_key_id, o.mac, coalesce(w.last, 0)`;

/**
 * One statement, so that a writer's last number and its rows come from the same snapshot. It reads
 * nothing unless this transaction holds the drain lock, which is reentrant.
 */
const QUEUED: Statement = {
  name: 'halo_evidence_queued',
  text: `
    SELECT ${QUEUED_COLUMNS}
    FROM (
      SELECT * FROM halo_evidence_outbox
      WHERE (SELECT pg_try_advisory_xact_lock(${DRAIN_LOCK})) ORDER BY id LIMIT $1
    ) AS o
    LEFT JOIN halo_evidence_writers w USING (writer)
    ORDER BY o.id`,
};

/**
 * The fallback for row IDs that are out of order, because their sequence was reset or is cached in
 * blocks. For each writer, takes as many events as `QUEUED` did, but those with the lowest numbers.
 * Orders writers by ref, which starts with a timestamp. Index: unique on (writer, writer_count).
 */
const QUEUED_BY_WRITER: Statement = {
  name: 'halo_evidence_queued_anyhow',
  text: `
    SELECT ${QUEUED_COLUMNS}
    FROM (
      SELECT writer, count(*) AS rows FROM (
        SELECT writer FROM halo_evidence_outbox ORDER BY id LIMIT $1) AS f GROUP BY writer
    ) AS f
    CROSS JOIN LATERAL (
      SELECT * FROM halo_evidence_outbox WHERE writer = f.writer
      ORDER BY writer_count LIMIT f.rows
    ) AS o
    LEFT JOIN halo_evidence_writers w ON w.writer = o.writer
    ORDER BY max(o.ref) OVER (PARTITION BY o.writer ORDER BY o.writer_count), o.writer_count`,
};

const INSERT: Statement = {
  name: 'halo_audit_insert',
  text: `
    INSERT INTO halo_audit (seq, ref, prev_hash, hash, record)
    SELECT $1::int8 + n - 1, ref, prev_hash, hash, record
    FROM unnest(${['$2', '$3', '$4', '$5'].map(linesOf).join()})
      WITH ORDINALITY AS r (ref, prev_hash, hash, record, n)`,
};

/** Prevents a fork: if the head has moved since it was read, NOT NULL fails the transaction. */
const MOVE_HEAD: Statement = {
  name: 'halo_audit_move_head',
  text: `
    UPDATE halo_audit_head SET seq = CASE WHEN seq = $1 AND hash = $2 THEN $3::int8 END,
      hash = $4`,
};

const DELETE: Statement = {
  name: 'halo_evidence_delete',
  text: 'DELETE FROM halo_evidence_outbox WHERE id = ANY($1::int8[])',
};

const ADVANCE_WRITERS: Statement = {
  name: 'halo_evidence_advance_writers',
  text: `
    INSERT INTO halo_evidence_writers AS w (writer, last)
    SELECT * FROM unnest($1::text[], $2::int8[]) AS a (writer, last) ORDER BY writer
    ON CONFLICT (writer) DO UPDATE SET last = greatest(w.last, excluded.last)`,
};

const PENDING: Statement = {
  name: 'halo_evidence_pending',
  text: 'SELECT count(*) FROM halo_evidence_outbox',
};

const IDLE_MARK: Statement = {
  name: 'halo_audit_idle_mark',
  text: `
    SELECT (epoch, tail, (SELECT b FROM halo_audit_blocks b ORDER BY block DESC LIMIT 1))::text
    FROM halo_store, (${TAIL.text}) AS tail
    WHERE (SELECT min(id) FROM halo_evidence_outbox) IS NULL`,
};

/** For a thread without a signing key. */
const NO_LINKER: ChainLinker = { link: noSigningKey, state: noSigningKey };

function noSigningKey(): never {
  throw new StoreError('incompatible', 'Audit records cannot be appended without a signing key.');
}

export function evidenceStore(
  connections: Connections,
  linker: ChainLinker = NO_LINKER,
): EvidenceStore {
  const linked = new PrelinkedBatch(linker);
  return {
    mode: 'deferred',
    drain: (limit) => connections.useToWrite((session) => drain(session, limit, linked)),
    append: (statement) => connections.useToWrite((session) => append(session, statement, linker)),
    ...evidencePages(connections),
    ...evidenceIndex(connections),
    removal: chainRemoval(connections),
    idleMark: async () => (await connections.read(IDLE_MARK, []))[0]?.[0] ?? undefined,
    pending: async () => integer((await connections.read(PENDING, []))[0] ?? [], 0),
  };
}

/**
 * Takes two round trips, with signing in between. Each statement has its own snapshot. If the queue
 * is long, the next batch is also read, and linked while this one commits.
 */
async function drain(
  session: Session,
  limit: number,
  linked: PrelinkedBatch,
): Promise<DrainResult> {
  return inTransaction(session, async () => {
    const sent = session.corked(
      () =>
        [
          begin(session),
          session.send(TRY_HEAD, [], ROUND_TRIP_MAX_MS),
          session.send(TAIL, [], ROUND_TRIP_MAX_MS),
          session.send(QUEUED, [2 * limit], ROUND_TRIP_MAX_MS),
        ] as const,
    );
    const [, tried, tails, rows] = await settleAll(sent);
    const head = tailOf(tails[0]);
    if (tried.length === 0) return rollBackWith(session, { kind: 'busy' });
    if (rows.length === 0) {
      const { seq, hash } = head;
      return rollBackWith(session, { kind: 'drained', events: 0, head: { seq, hash } });
    }
    const waiting = await inOrder(session, rows.map(queuedOf));
    const queued = waiting.slice(0, limit);
    const records = await linked.link(head, queued);
    checkFollows(head, records, queued);
    const newest = newestOf(queued);
    const writes = [...appendWrites(head, records), ...leaveOutbox(queued, newest)];
    const committed = commitTogether(session, writes);
    const tail = tailAfter(head, records);
    if (waiting.length === 2 * limit) linked.begin(tail, asAfter(newest, waiting.slice(limit)));
    await committed;
    return { kind: 'drained', events: queued.length, head: { seq: tail.seq, hash: tail.hash } };
  });
}

async function append(
  session: Session,
  statement: ChainStatement,
  linker: ChainLinker,
): Promise<readonly ChainedRecord[]> {
  return inTransaction(session, async () => {
    const sent = session.corked(
      () =>
        [
          begin(session),
          session.send(LOCK_HEAD, [], ROUND_TRIP_MAX_MS),
          session.send(TAIL, [], ROUND_TRIP_MAX_MS),
        ] as const,
    );
    const [, , tails] = await settleAll(sent);
    const head = tailOf(tails[0]);
    const records = await linker.state(head, statement);
    if (records.length === 0) return rollBackWith(session, records);
    checkFollows(head, records, []);
    await commitTogether(session, appendWrites(head, records));
    return records;
  });
}

/** Rolls back if `work` throws. Otherwise `work` must end the transaction itself. */
async function inTransaction<T>(session: Session, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    await rollBack(session);
    throw error;
  }
}

async function rollBackWith<T>(session: Session, result: T): Promise<T> {
  await session.script('ROLLBACK', ROUND_TRIP_MAX_MS);
  return result;
}

function appendWrites(head: StoredHead, records: readonly ChainedRecord[]): Write[] {
  const last = records.at(-1) ?? head;
  const columns = [
    head.seq + 1,
    lines(records.map(({ ref }) => ref)),
    lines(records.map(({ prevHash }) => prevHash)),
    lines(records.map(({ hash }) => hash)),
    lines(records.map((record) => record.text)),
  ];
  return [
    [INSERT, columns],
    [MOVE_HEAD, [head.seq, head.hash, last.seq, last.hash]],
  ];
}

/** Rereads the events in each writer's own order if the row IDs are out of order. */
async function inOrder(
  session: Session,
  queued: readonly QueuedEvent[],
): Promise<readonly QueuedEvent[]> {
  if (isInOrder(queued)) return queued;
  const rows = await session.send(QUEUED_BY_WRITER, [queued.length], ROUND_TRIP_MAX_MS);
  const byWriter = rows.map(queuedOf);
  return isInOrder(byWriter) ? byWriter : queued;
}

/** Whether each writer's events continue its sequence without a gap. */
function isInOrder(queued: readonly QueuedEvent[]): boolean {
  const last = new Map<string, number>();
  return queued.every(({ writer, count, chainedCount }) => {
    const before = last.get(writer) ?? chainedCount;
    last.set(writer, count);
    return count === before + 1;
  });
}

function newestOf(queued: readonly QueuedEvent[]): ReadonlyMap<string, number> {
  return new Map(queued.map(({ writer, count }) => [writer, count]));
}

/** The events as they will be read after the batch before them is appended. */
function asAfter(
  newest: ReadonlyMap<string, number>,
  events: readonly QueuedEvent[],
): QueuedEvent[] {
  return events.map((event) => {
    return { ...event, chainedCount: newest.get(event.writer) ?? event.chainedCount };
  });
}

function leaveOutbox(queued: readonly QueuedEvent[], newest: ReadonlyMap<string, number>): Write[] {
  return [
    [DELETE, [queued.map(({ id }) => id)]],
    [ADVANCE_WRITERS, [[...newest.keys()], [...newest.values()]]],
  ];
}

/** Throws `damaged` if the head's record is missing or different, so nothing is appended to it. */
function tailOf(row: Row | undefined): ChainTail {
  const head = headOf(row);
  const record = text(row ?? [], 2);
  const chainId = text(row ?? [], 3);
  if (head.seq >= 0 && record === '') {
    const message =
      'The newest audit record does not match the head of the audit log: restore halo_audit.';
    throw new StoreError('damaged', message);
  }
  if (head.seq >= 0 && chainId === '') {
    const message = 'Audit record 0 is missing, and was not archived: put it back in halo_audit.';
    throw new StoreError('damaged', message);
  }
  return { ...head, record, chainId };
}

function queuedOf(row: Row): QueuedEvent {
  return {
    id: integer(row, 0),
    ref: text(row, 1),
    text: text(row, 2),
    writer: text(row, 3),
    count: integer(row, 4),
    keyId: text(row, 5),
    mac: text(row, 6),
    chainedCount: integer(row, 7),
  };
}
