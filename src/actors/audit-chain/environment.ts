/**
 * The dependencies of the audit chainer, the actor that signs audit events and appends them to the
 * log. `ChainingEnvironment` holds what all threads of the process share: the signing keys, the
 * checkpoints that this replica has published, and the signals between the threads.
 */
import type { Keyring } from '#audit/format/keyring.js';
import type { Log } from '#runtime/log/log.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import type { PublishedCheckpoints } from '#storage/published-checkpoints.js';
import type { Store } from '#storage/store.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';

/** The process's audit log resources, shared by its threads. */
export interface ChainingEnvironment {
  readonly recorder: EvidenceRecorder;
  readonly keyring: Keyring;
  /** Where `keyring` was read from, for messages. */
  readonly keyFile?: string | undefined;
  /** Saves a signing key before a rotation replaces it, because earlier backups need it. */
  readonly keepKey?: (keyId: string) => Promise<void>;
  readonly published: PublishedCheckpoints;
  /** Checks signatures (`src/audit/verifier/signatures.ts`). */
  readonly pool: CpuPool;
  /** The number of batches that this process has enqueued. A change wakes the chainer. */
  readonly enqueued: () => number;
  /** Sets whether this process may enqueue events, which requires the current signing key. */
  readonly allow: (allowed: boolean) => void;
  /** Identifies this replica in its start and stop events. */
  readonly replica: { readonly id: string; readonly version: string };
}

export interface AuditChainerEnvironment {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly chaining: ChainingEnvironment;
}
