/**
 * Learns how large a batch a receiver accepts. Receivers reject large bodies in many ways (413,
 * 400, a reset, a timeout), so every failure halves the size. It recovers quickly after an outage,
 * but probes less and less often if larger batches keep failing.
 */

import { BATCH_BYTES_MAX } from './sink-settings.js';

/** Each failed probe of a larger size multiplies `patience` by this. */
const PATIENCE_FACTOR = 16;
const PATIENCE_MAX = 4_096;

export class BatchSize {
  /** How many records are worth reading for the next batch. */
  recordsMax = Number.POSITIVE_INFINITY;
  private bytesMax: number;
  /** Full batches that must succeed before a larger one is tried. */
  private patience = 1;
  private successes = 0;
  private isProbing = false;
  private last = { bytes: 0, isFull: false };

  constructor(
    private readonly limitBytes = BATCH_BYTES_MAX,
    private readonly overheadBytes = 0,
  ) {
    this.bytesMax = limitBytes;
  }

  /** The records that fit in the next batch. The first is included even if it is too large. */
  fit<Record extends { readonly text: string }>(records: readonly Record[]): readonly Record[] {
    let bytes = 0;
    let count = 0;
    for (const { text } of records) {
      const size = Buffer.byteLength(text) + this.overheadBytes;
      if (count > 0 && bytes + size > this.bytesMax) break;
      bytes += size;
      count += 1;
    }
    const isFull = count < records.length;
    this.last = { bytes, isFull };
    this.recordsMax = isFull ? 2 * count + 2 : Number.POSITIVE_INFINITY;
    return records.slice(0, count);
  }

  /** Notes a delivery. After `patience` full batches, the size doubles as a probe. */
  succeeded(): void {
    if (!this.last.isFull) return;
    if (this.isProbing) this.patience = 1;
    this.successes += 1;
    this.isProbing = this.successes >= this.patience;
    if (!this.isProbing) return;
    this.successes = 0;
    this.bytesMax = Math.min(this.limitBytes, 2 * Math.max(this.bytesMax, this.last.bytes));
  }

  failed(): void {
    if (this.isProbing) this.patience = Math.min(PATIENCE_MAX, this.patience * PATIENCE_FACTOR);
    this.isProbing = false;
    this.successes = 0;
    this.bytesMax = Math.min(this.limitBytes, Math.ceil(this.last.bytes / 2));
  }
}
