/**
 * The storage interface that a stream actor needs, in the runtime's own types. `src/storage` has
 * the concrete types; the runtime only passes them between storage and the actor's behavior.
 */

/** The ID of the last record applied from a stream; 0 before the first. */
export interface StreamCursor {
  readonly id: number;
}

export interface StreamPosition {
  /** Identifies the storage history. It changes after a restore. */
  readonly epoch: string;
  /** Identifies the database server's run. It differs after a restart. */
  readonly serverStart?: string;
  readonly cursors: Readonly<Record<string, StreamCursor>>;
}

/** What the runtime knows of a record. IDs increase within a stream, and may have gaps. */
export interface StreamRecord {
  readonly stream: string;
  readonly id: number;
}

/**
 * The records committed after a position. If `more` is true, the page was full, and the caller must
 * catch up again before it uses the view.
 */
export interface StreamCatchUp<T extends StoreTypes> {
  readonly position: T['position'];
  readonly records: readonly T['record'][];
  readonly storeTimeMs: number;
  readonly more: boolean;
  readonly documents?: T['documents'];
}

export interface StreamCommitted<Position, Rec> {
  readonly records: readonly Rec[];
  readonly position: Position;
  readonly storeTimeMs: number;
}

/** The types of one store, gathered so that signatures stay short. */
export interface StoreTypes {
  position: StreamPosition;
  record: StreamRecord;
  /** The data read under the lock. */
  locked: { readonly records: readonly StreamRecord[]; readonly position: StreamPosition };
  /** The rows that a unit of work reads in addition to its streams. */
  needs: object;
  /** The key of a document to fetch with a catch-up read; `documents` is the result. */
  documentKey?: unknown;
  documents?: unknown;
  changes: object;
}

/**
 * The subset of `Store` that the runtime calls. `src/storage/store.ts` documents its guarantees and
 * error codes.
 */
export interface StreamStore<T extends StoreTypes> {
  readonly isShared: boolean;
  replay(
    streams: readonly string[],
    onRecords: (records: readonly T['record'][]) => void,
  ): Promise<T['position']>;
  catchUp(
    position: T['position'],
    documents?: readonly T['documentKey'][],
  ): StreamCatchUp<T> | Promise<StreamCatchUp<T>>;
  commit(
    work: T['needs'] & { readonly streams: readonly string[]; readonly position: T['position'] },
    decide: (locked: T['locked']) => T['changes'],
  ): Promise<StreamCommitted<T['position'], T['record']>>;
  replaceEpoch(seenEpoch: string, cause: unknown): Promise<unknown>;
}

/**
 * The error code for a position that is not in the storage history, as after a restore. The actor
 * must replace the epoch and replay.
 */
export const HISTORY_CHANGED = 'history_changed';
/**
 * The error code for a unit of work that storage rejected whole. A part of it may still succeed.
 */
export const WRITE_REFUSED = 'write_refused';
