/**
 * The contract of the storage seam (src/storage/store.ts), run unchanged against every backend:
 * `registerStorageContract({name, open})` in a test file of the backend's own. Nothing in it knows
 * a backend; what a backend cannot do is an absent member of `ContractStore`.
 */
import type { LeaseStore } from '../../src/runtime/leases/lease.js';
import type { Store } from '../../src/storage/store.js';
import { registerCounting } from './contract/counting.js';
import { registerEvidence } from './contract/evidence.js';
import { registerEvidenceSearch } from './contract/evidence-search.js';
import { registerGatewayAcks } from './contract/gateway-acks.js';
import { registerHistory } from './contract/history.js';
import { registerInterleavings } from './contract/interleavings.js';
import { registerJournal } from './contract/journal.js';
import { registerKeyValue } from './contract/key-value.js';
import { registerLeases } from './contract/leases.js';
import { registerTables } from './contract/tables.js';
import { registerUnitOfWork } from './contract/unit-of-work.js';

export interface ContractBackend {
  /** Begins the name of every test. */
  readonly name: string;
  /** Whether it can be restored while open. Its stores then have `rememberForRestore`. */
  readonly isRestorable?: boolean;
  /**
   * A store on data of its own: no test sees what another wrote. Evidence is made with the keys of
   * `fixtures/audit/contract-evidence.ts`.
   */
  open(): Promise<ContractStore>;
}

export interface ContractStore {
  readonly store: Store;
  /** A second store on the same data, as another replica or another thread has. */
  another(): Promise<Store>;
  /** The leases of the same data, as another process's elector has them. */
  leases(): LeaseStore;
  /** Moves the store's clock on. Absent: the tests wait for the real one. */
  advance?(ms: number): void | Promise<void>;
  /**
   * Remembers the data as it is and returns what brings it back to that, as a restored backup
   * does, under the open stores. Absent: the backend cannot be restored while it is open.
   */
  rememberForRestore?(): Promise<() => Promise<void>>;
  /** Closes every store it gave out, and removes the data. */
  close(): Promise<void>;
}

export function registerStorageContract(backend: ContractBackend): void {
  registerJournal(backend);
  registerUnitOfWork(backend);
  registerKeyValue(backend);
  registerTables(backend);
  registerCounting(backend);
  registerGatewayAcks(backend);
  registerEvidence(backend);
  registerEvidenceSearch(backend);
  registerLeases(backend);
  registerHistory(backend);
  registerInterleavings(backend);
}
