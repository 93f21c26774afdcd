/**
 * The records that the last step of an upgrade removes from a stream. A record without a key is
 * never replaced, so such a stream only grows; its owner can identify the obsolete records.
 */
import type { StoredRecord } from './store.js';

/** Finds the obsolete records of one stream. `note` receives all its records in ID order. */
export interface SupersededRecords {
  readonly stream: string;
  note(record: StoredRecord, storeTimeMs: number): void;
  /**
   * The IDs of obsolete keyless records; call it after the last `note`. Remove `first` before
   * `second`: a view is correct without `first`, or without both, but not without `second` alone.
   */
  ids(): { readonly first: readonly number[]; readonly second: readonly number[] };
}
