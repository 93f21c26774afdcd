/**
 * A batch of usage that is sent and counted together. It is immutable once it may have been sent,
 * because the server counts an ID once, with the records it first arrived with.
 */

import { DAY_MS } from '../../runtime/time/units.js';
import { CALL_RECORDS_MAX } from '../calls/call-record.js';

/** An integer amount in a budget's unit. */
export interface BudgetAmount {
  readonly budget: string;
  /** The subject to charge. */
  readonly subject: string;
  readonly amount: number;
}

/** A usage record as sent to the server. */
export interface UsageRecord extends BudgetAmount {
  /** When the usage occurred, in RFC 3339 format. */
  readonly at: string;
  /** The ID of the hold that this record settles. */
  readonly hold?: string;
}

/** Records are added only until it is first sent. */
export interface UsageBatch {
  readonly id: string;
  /** The records, serialized as JSON. */
  readonly records: string[];
  /** Total size of the records. */
  bytes: number;
  /** When the records were first rejected with `budget_unknown`, in ms since the Unix epoch. */
  readonly refusedSinceMs?: number;
  /** Call records as JSON. They are saved with their settlements until the batch is closed. */
  calls?: string[];
  /** When to send it, on the monotonic clock. */
  dueAtMs: number;
}

/** The server's limit per batch. */
export const BATCH_RECORDS_MAX = 1_000;
/** The largest batch: half the server's limit, and below the default body limit of proxies. */
export const BATCH_BYTES_MAX = 512 * 1024;
/** The largest record, which exceeds three full-length names at four bytes per character. */
export const RECORD_BYTES_MAX = 8 * 1024;

/** The server rejects older usage, and drops its record of counted batch IDs a day later. */
export const AGE_MAX_MS = 7 * DAY_MS;
/** Permanent errors: nothing in the batch was counted, and a retry would fail too. */
export const PERMANENT_ERRORS: ReadonlySet<number> = new Set([400, 413, 422]);
/**
 * Capacity reserved for the settlements of one call, which must be in the same batch as its record.
 */
const CALL_RESERVE = { records: 64, bytes: 128 * 1024 };

/** Persists batches across process restarts. No method throws. */
export interface UsageSpool {
  /** Called with the records appended to a batch, and once with all records of a retry batch. */
  add(batch: UsageBatch, records: readonly string[]): void;
  /** Rewrites records that failed to save, or whose files were deleted. */
  catchUp(): void;
  /** The records of the batch that are in memory only. */
  unsaved(batch: UsageBatch): readonly string[];
  remove(batch: UsageBatch): void;
}

/** Whether the batch can take one more record of this size, or else a call with its settlements. */
export function hasRoomFor(batch: UsageBatch, what: number | 'call'): boolean {
  const { records, bytes } = what === 'call' ? CALL_RESERVE : { records: 1, bytes: what };
  if (what === 'call' && (batch.calls?.length ?? 0) >= CALL_RECORDS_MAX) return false;
  return (
    batch.records.length + records <= BATCH_RECORDS_MAX && batch.bytes + bytes <= BATCH_BYTES_MAX
  );
}

/** A UUIDv7, with an optional suffix that counts how often its rejected records were requeued. */
const BATCH_ID = /^([0-9a-f]{8})-([0-9a-f]{4})-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}(?:\.(\d+))?$/;

export function bytesOf(records: readonly string[]): number {
  return records.reduce((sum, record) => sum + Buffer.byteLength(record), 0);
}

/** Returns whether the text is a batch ID, after which spool files are named. */
export function isBatchId(text: string): boolean {
  return BATCH_ID.test(text);
}

/** Returns the time in a batch's ID: that of its first record, or up to ten minutes earlier. */
export function beganAtMs({ id }: Pick<UsageBatch, 'id'>): number {
  const [, high = '', low = ''] = BATCH_ID.exec(id) ?? [];
  return Number.parseInt(high + low, 16);
}

/** How often the records were rejected and requeued in a new batch. */
export function rejectionCount({ id }: UsageBatch): number {
  return Number(BATCH_ID.exec(id)?.[3] ?? 0);
}

/**
 * Builds the retry batch for rejected records. Its ID derives from the original's, so a process
 * that crashes midway and starts over produces the same batch.
 */
export function createRetryBatch(
  batch: UsageBatch,
  records: string[],
  { rejectedAtMs, dueAtMs }: { readonly rejectedAtMs: number; readonly dueAtMs: number },
): UsageBatch {
  const [root] = batch.id.split('.');
  return {
    id: `${root}.${rejectionCount(batch) + 1}`,
    records,
    bytes: bytesOf(records),
    refusedSinceMs: batch.refusedSinceMs ?? rejectedAtMs,
    dueAtMs,
  };
}
