/**
 * The contract of the storage interface (src/storage/store.ts), run unchanged against every
 * backend: each calls `registerStorageContract({name, open})` in its own test file. The tests are
 * backend-neutral. Optional capabilities are optional members of `ContractStore`.
 */
import type { LeaseStore } from '#runtime/leases/lease.js';
import type { Store } from '#storage/store.js';
import { registerCounting } from './contract/counting.js';
import { registerEvidence } from './contract/evidence.js';
import { registerEvidenceSearch } from './contract/evidence-search.js';
import { registerHistory } from './contract/history.js';
import { registerInterleavings } from './contract/interleavings.js';
import { registerJournal } from './contract/journal.js';
import { registerKeyValue } from './contract/key-value.js';
import { registerLeases } from './contract/leases.js';
import { registerOptimistic } from './contract/optimistic.js';
import { registerTables } from './contract/tables.js';
import { registerUnitOfWork } from './contract/unit-of-work.js';

export interface ContractBackend {
  /** The prefix of every test name. */
  readonly name: string;
  /** Whether it can be restored while open. Its stores then have `rememberForRestore`. */
  readonly isRestorable?: boolean;
  /**
   * Opens a store with isolated data. Audit events use the keys of
   * `fixtures/audit/contract-evidence.ts`.
   */
  open(): Promise<ContractStore>;
}

export interface ContractStore {
  readonly store: Store;
  /** Opens a second store on the same data, like another replica or thread. */
  another(): Promise<Store>;
  /** Opens the leases of the same data, like another process's elector. */
  leases(): LeaseStore;
  /** Advances the storage clock. If absent, the tests wait in real time. */
  advance?(ms: number): void | Promise<void>;
  /** Moves every stored expiry earlier, for a backend whose clock cannot be advanced. */
  age?(ms: number): Promise<void>;
  /**
   * Takes a backup, and returns a function that restores it while the stores are open. Absent if
   * the backend cannot be restored while open.
   */
  rememberForRestore?(): Promise<() => Promise<void>>;
  /** Closes every store that it opened, and removes the data. */
  close(): Promise<void>;
}

export function registerStorageContract(backend: ContractBackend): void {
  registerJournal(backend);
  registerUnitOfWork(backend);
  registerOptimistic(backend);
  registerKeyValue(backend);
  registerTables(backend);
  registerCounting(backend);
  registerEvidence(backend);
  registerEvidenceSearch(backend);
  registerLeases(backend);
  registerHistory(backend);
  registerInterleavings(backend);
}
