/** Serializes usage records for `POST /api/v1/usage`, and reads the server's response. */

import { fromJson } from '../../runtime/json.js';
import type { ResponseOf } from '../api/operations.js';
import type { Rejected, Unchecked } from '../transport/server-calls.js';
import { RECORD_BYTES_MAX, type UsageBatch, type UsageRecord } from './usage-batch.js';

/** Returns the record as JSON, or undefined if it would make the server reject its whole batch. */
export function serializeRecord(record: UsageRecord): string | undefined {
  try {
    const text = JSON.stringify(record);
    // A nested object may have keys for which the server rejects the whole body.
    if (hasObject(record) && hasObject(fromJson(text))) return undefined;
    return Buffer.byteLength(text) <= RECORD_BYTES_MAX ? text : undefined;
  } catch {
    return undefined;
  }
}

function hasObject(record: object): boolean {
  return Object.values(record).some((value) => typeof value === 'object' && value !== null);
}

export type Receipt = ResponseOf<'POST /api/v1/usage'>;

interface RecordError {
  readonly index: number;
  readonly code: string;
}

/** Whether a 200 response is the result of a usage request. */
export function isReceipt({ applied, late = [], refused = [] }: Unchecked<Receipt>): boolean {
  const isRecordError = (one: RecordError | null): boolean => Number.isInteger(one?.index);
  return (
    typeof applied === 'boolean' &&
    Array.isArray(late) &&
    Array.isArray(refused) &&
    refused.every(isRecordError)
  );
}

/**
 * Marks every record as rejected, except for `usage_mismatch`: then the batch was already counted,
 * and this copy was truncated by a full disk or a power failure.
 */
export function rejectAllRecords(
  { records }: UsageBatch,
  { code }: Rejected['body'],
): readonly RecordError[] {
  if (code === 'usage_mismatch') return [];
  return records.map((_, index) => ({ index, code }));
}
