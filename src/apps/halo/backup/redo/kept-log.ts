/** The audit log that the restored data has. A restore keeps its records, and loses all others. */
import type { Fields } from '#actors/audit-chain/cli/source.js';

export interface KeptRecord {
  readonly seq: number;
  readonly hash: string;
  /** When the record was chained. Empty if that is unknown. */
  readonly time: string;
}

/** The audit log of the restored data: a backup's, or that of a server which runs on it. */
export interface KeptLog {
  /** Whether a server runs on the data, so that the log can have records from after the restore. */
  readonly isServing: boolean;
  readonly head: KeptRecord;
  /** The oldest record that `at` returns. The ones before it must come from the sources. */
  readonly oldest: KeptRecord;
  /** The public keys that have signed it, by ID. */
  readonly keys: ReadonlyMap<string, string>;
  /** Moves `head` to the newest record. */
  catchUp(): Promise<void>;
  at(seq: number): Promise<KeptRecord | undefined>;
  /** The relevant records after one that is not older than `oldest`. */
  eventsAfter(seq: number): Promise<Fields[]>;
}

/**
 * Returns the kept log of a backup. It knows only the last record, because the earlier ones are
 * read from the backup's files, as one of the sources.
 */
export function backupLog(head: KeptRecord, keys: KeptLog['keys']): KeptLog {
  return {
    isServing: false,
    head,
    oldest: head,
    keys,
    catchUp: async () => undefined,
    at: async (seq) => (seq === head.seq ? head : undefined),
    eventsAfter: async () => [],
  };
}
