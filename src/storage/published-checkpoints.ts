/**
 * The checkpoints that this replica has published, which the audit log must continue to contain.
 * They are kept outside the database, so that a restore to a point before one of them is detected.
 */

export interface PublishedCheckpoint {
  /** The audit log's ID. Several databases may share a signing key, and thus this file. */
  readonly chain?: string;
  readonly seq: number;
  readonly hash: string;
}

/**
 * Per audit log. The newest detects a restore; older ones show how far the restored log still
 * matches.
 */
const CHECKPOINTS_KEPT_MAX = 16;
/** Over all audit logs, about 100 KB. Those of the least recently updated log are dropped first. */
const ALL_KEPT_MAX = 512;

export interface PublishedCheckpoints {
  /** The file that holds them, if any. */
  readonly path?: string;
  /**
   * Each log's checkpoints are in `seq` order. Entries of older files have no `chain`. Throws
   * `damaged`.
   */
  read(): Promise<readonly PublishedCheckpoint[]>;
  /** Durable when it resolves. Entries without a `chain` are assigned to this checkpoint's log. */
  add(checkpoint: Required<PublishedCheckpoint>): Promise<void>;
  /** Removes checkpoints whose loss an operator has accepted. */
  forget(lost: readonly PublishedCheckpoint[]): Promise<void>;
}

/** Adds a checkpoint, moves its log's entries to the end, and applies the limits. */
export function withPublished(
  kept: readonly PublishedCheckpoint[],
  added: Required<PublishedCheckpoint>,
): PublishedCheckpoint[] {
  const named = kept.map((one) => ({ chain: added.chain, ...one }));
  const own = named.filter(({ chain, seq }) => chain === added.chain && seq !== added.seq);
  const others = named.filter(({ chain }) => chain !== added.chain);
  const all = [...own, added].sort((one, other) => one.seq - other.seq);
  return [...others, ...all.slice(-CHECKPOINTS_KEPT_MAX)].slice(-ALL_KEPT_MAX);
}

export function withoutLost(
  kept: readonly PublishedCheckpoint[],
  lost: readonly PublishedCheckpoint[],
): PublishedCheckpoint[] {
  const hashes = new Set(lost.map(({ hash }) => hash));
  return kept.filter(({ hash }) => !hashes.has(hash));
}
