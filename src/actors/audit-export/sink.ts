/**
 * The interface of a destination of the audit log. `sinks.ts` implements it, and `forwarder.ts`
 * calls it.
 */

import type { ChainedRecord } from '#storage/evidence-store.js';
import type { SinkStatus } from './contract.js';

/** Contiguous audit records, in order. Receivers deduplicate by `seq`. */
export interface SinkBatch {
  readonly records: readonly ChainedRecord[];
  /** The storage epoch. After it changes, a `seq` may be reused for a different record. */
  readonly epoch: string;
}

export interface Sink {
  readonly name: string;
  readonly type: SinkStatus['type'];
  /** Maximum records per batch; at least 1. */
  readonly batchMax: number;
  /** The limit of a delivery with several records, each of which adds `overheadBytes`. */
  readonly batchBytesMax?: number | undefined;
  readonly overheadBytes?: number;
  /**
   * Resolves once the receiver has durably accepted the batch, which may be a redelivery. Rejects
   * with a `CodedError` or a system error. Cancellation by `signal` is best effort.
   */
  deliver(batch: SinkBatch, signal: AbortSignal): Promise<void>;
  /**
   * Called at the end of each term, because another process may then write to the same target.
   * Idempotent. A later delivery reopens the sink.
   */
  close(): Promise<void>;
}
