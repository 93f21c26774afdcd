/**
 * A batch of usage that is sent and counted together. It is immutable once it may have been sent,
 * because the server counts an ID once, with the records it first arrived with.
 */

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

/** Mutable until it is first sent. After that, its spool file, if any, is only ever removed. */
export interface UsageBatch {
  readonly id: string;
  /** Serialized as JSON. */
  readonly records: string[];
  /** Total size of the records. */
  bytes: number;
  /** When the records were first rejected with `budget_unknown`, in ms since the Unix epoch. */
  readonly refusedSinceMs?: number;
  /** When to send it, on the monotonic clock. */
  dueAtMs: number;
}

/** The server's limit per batch. */
export const BATCH_RECORDS_MAX = 1_000;
/** Half the server's limit, and below the default body limit of proxies. */
export const BATCH_BYTES_MAX = 512 * 1024;
/** Exceeds three full-length names at four bytes per character. */
export const RECORD_BYTES_MAX = 8 * 1024;

/** A UUIDv7, with an optional suffix that counts how often its rejected records were requeued. */
const BATCH_ID = /^([0-9a-f]{8})-([0-9a-f]{4})-7[0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}(?:\.(\d+))?$/;

export function bytesOf(records: readonly string[]): number {
  return records.reduce((sum, record) => sum + Buffer.byteLength(record), 0);
}

/** Spool files are named after batch IDs. */
export function isBatchId(text: string): boolean {
  return BATCH_ID.test(text);
}

/** When its first record was reported, or up to ten minutes earlier, in ms since the Unix epoch. */
export function beganAtMs({ id }: UsageBatch): number {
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
  { refusedAtMs, dueAtMs }: { readonly refusedAtMs: number; readonly dueAtMs: number },
): UsageBatch {
  const [root] = batch.id.split('.');
  return {
    id: `${root}.${rejectionCount(batch) + 1}`,
    records,
    bytes: bytesOf(records),
    refusedSinceMs: batch.refusedSinceMs ?? refusedAtMs,
    dueAtMs,
  };
}
