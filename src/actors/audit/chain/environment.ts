/** The dependencies of the audit chainer. */
import type { Keyring } from '../../../audit-format/keyring.js';
import type { Log } from '../../../runtime/log/log.js';
import type { CpuPool } from '../../../runtime/threads/cpu-pool.js';
import type { Clock } from '../../../runtime/time/clock.js';
import type { PublishedCheckpoints } from '../../../storage/published-checkpoints.js';
import type { Store } from '../../../storage/store.js';
import type { EvidenceRecorder } from '../../../writes/audit-recorder.js';

/** What a process has for its evidence, shared by its threads. */
export interface ChainingEnvironment {
  readonly recorder: EvidenceRecorder;
  readonly keyring: Keyring;
  readonly published: PublishedCheckpoints;
  /** Checks signatures (`src/verify/signatures.ts`). */
  readonly pool: CpuPool;
  /** How many batches this process has put into the outbox: a change wakes the chainer. */
  readonly enqueued: () => number;
  /** Whether this process may enqueue: not without the chain's current key. */
  readonly allow: (allowed: boolean) => void;
  /** What the starts and stops of this replica are recorded with. */
  readonly replica: { readonly id: string; readonly version: string };
}

/** What the actor is given: its thread's store and whatever a simulation replaces. */
export interface AuditChainerEnvironment {
  readonly store: Store;
  readonly clock: Clock;
  readonly log: Log;
  readonly chaining: ChainingEnvironment;
}
