/** The backend-independent interface to a server's storage. */
import type { TransferListItem } from 'node:worker_threads';
import type { LeaseStore } from '../runtime/leases/lease.js';
import type { Log } from '../runtime/log/log.js';
import type { Random } from '../runtime/random.js';
import type { Clock } from '../runtime/time/clock.js';
import type { StoreSource } from '../storage/open-store.js';

/** Held by the main thread; the other threads open their own stores from `storeSource`. */
export interface ServerStorage {
  /** For one thread; called again each time that thread starts. */
  storeSource(): { source: StoreSource; transferList: readonly TransferListItem[] };
  /** For the elector: on PostgreSQL it has a connection of its own. */
  readonly leases: LeaseStore;
  /** Resolves when the store was written, rejects within its own bound when it cannot be. */
  probe(): Promise<void>;
  /** By how much the machine's clock is ahead of the store's, which decides; 0 where it is that. */
  clockAheadMs(): number;
  /** After every thread's store was closed. */
  close(): Promise<void>;
}

/** What the storage is told about its server. */
export interface ServerStorageEnvironment {
  readonly replica: string;
  readonly actorThreads: number;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  /** The text of the file of signing keys, with which files chain; absent: no evidence is taken. */
  readonly signingKeyPem?: string;
  /** The storage cannot be had back in this process. */
  readonly onDeath: (reason: string) => void;
}
