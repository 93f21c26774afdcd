/**
 * The outbox: an audit event becomes durable in the same commit as the change it records. Each row
 * carries a MAC over its text and position (a writer and a number), so an inserted, modified or
 * moved row, or a gap before it, is detected when it is appended to the log.
 *
 * A writer belongs to one open transaction at a time, so its numbers have no gaps: a rollback
 * releases them, and after an unknown outcome the writer is never reused.
 *
 * A writer is not reused after a restore either. A database restored while this process runs has
 * lost numbers that the writer remembers, and a row after a gap would never be appended. The
 * insert itself rejects the first write after a restore (`isOutboxLoss`), because the epoch is
 * replaced only once the restore is detected.
 */
import type { Random } from '#runtime/random.js';
import type { EvidenceEvent } from '../../evidence-store.js';
import { StoreError } from '../../store-error.js';
import type { Statement, Write } from '../connection/pool.js';
import { serverError } from '../database-error.js';
import { lines, linesOf } from '../lines.js';

/** An event's position, which its MAC covers: see `src/audit/format/event.ts`. */
export interface OutboxPosition {
  readonly writer: string;
  /** Starts at 1. */
  readonly count: number;
}

/** Authenticates an event and its position with a key that the database does not have. */
export interface OutboxSeal {
  readonly keyId: string;
  mac(position: OutboxPosition, text: string): string;
}

/**
 * Row IDs follow the order of the events, unless the table's ID sequence is altered. The writer's
 * previous event must be in the outbox, or be its last one in the audit log. Otherwise
 * `writer_count` is NULL, which fails the insert.
 */
export const ENQUEUE_ROWS = `
    INSERT INTO halo_evidence_outbox (ref, record, writer, writer_count, mac_key_id, mac)
    SELECT ref, record, $3,
      CASE WHEN $4::int8 = 1
        OR EXISTS (
          SELECT 1 FROM halo_evidence_outbox WHERE writer = $3 AND writer_count = $4::int8 - 1)
        OR EXISTS (SELECT 1 FROM halo_evidence_writers WHERE writer = $3 AND last = $4::int8 - 1)
      THEN $4::int8 + n - 1 END,
      $5, mac
    FROM unnest(${linesOf('$1')}, ${linesOf('$2')}, ${linesOf('$6')})
      WITH ORDINALITY AS e (ref, record, mac, n)`;

const ENQUEUE: Statement = { name: 'halo_evidence_enqueue', text: `${ENQUEUE_ROWS} ORDER BY n` };

/** Whether `ENQUEUE` failed because the writer's previous event is gone. */
export function isOutboxLoss(error: unknown): boolean {
  const reported = serverError(error);
  return reported?.code === '23502' && reported.column === 'writer_count';
}

/** Whether the ID sequence was reset and returned an ID that is in use. A retry may succeed. */
export function isOutboxIdConflict(error: unknown): boolean {
  const reported = serverError(error);
  return reported?.code === '23505' && reported.constraint === 'halo_evidence_outbox_pkey';
}

/** Two writers with the same ID would conflict, with a probability of 2^-64 per pair. */
const WRITER_BYTES = 8;

interface Writer {
  readonly mark: string;
  /** The last committed `count`. */
  last: number;
}

/** One transaction's outbox writes. Report the outcome, unless it is unknown. */
export interface OutboxBatch {
  readonly writes: readonly Write[];
  committed(): void;
  rolledBack(): void;
}

const EMPTY_BATCH: OutboxBatch = {
  writes: [],
  committed: () => undefined,
  rolledBack: () => undefined,
};

/** A pool of writers, which grows to the store's peak number of concurrent transactions. */
export class OutboxWriters {
  /** Valid only for `epoch`. */
  private idle: Writer[] = [];
  private epoch = '';

  constructor(
    private readonly random: Random,
    private readonly seal: OutboxSeal | undefined,
    private readonly onEnqueued: () => void = () => undefined,
  ) {}

  /**
   * Numbers and authenticates the events of a transaction that read this epoch. If the batch's
   * outcome is never reported, its writer is never reused.
   */
  begin(events: readonly EvidenceEvent[], epoch: string): OutboxBatch {
    if (events.length === 0) return EMPTY_BATCH;
    const { seal } = this;
    if (seal === undefined) {
      throw new StoreError('incompatible', 'Audit events cannot be queued without a signing key.');
    }
    if (epoch !== this.epoch) {
      this.epoch = epoch;
      this.idle = [];
    }
    const idle = this.idle;
    const writer = idle.pop() ?? this.newWriter();
    const first = writer.last + 1;
    const macs = events.map(({ text }, index) =>
      seal.mac({ writer: writer.mark, count: first + index }, text),
    );
    const refs = lines(events.map(({ ref }) => ref));
    const texts = lines(events.map(({ text }) => text));
    const values = [refs, texts, writer.mark, first, seal.keyId, lines(macs)];
    return {
      writes: [[ENQUEUE, values]],
      committed: () => {
        writer.last += events.length;
        idle.push(writer);
        this.onEnqueued();
      },
      rolledBack: () => void idle.push(writer),
    };
  }

  private newWriter(): Writer {
    return { mark: Buffer.from(this.random.bytes(WRITER_BYTES)).toString('hex'), last: 0 };
  }
}
