/**
 * Leases for the file backend, which has a single process. They live in the storage thread's
 * memory, end with it, and never belong to another process.
 */
import type { LeaseStore } from '#runtime/leases/lease.js';
import type { StorageCalls } from '../client/storage-calls.js';

export function fileLeases(calls: StorageCalls): LeaseStore {
  return {
    isHinted: false,
    claim: (claims, ttlMs) => calls.call('claimLeases', { claims, ttlMs }),
    release: async (fences) => {
      await calls.call('releaseLeases', { fences });
    },
    onHint: () => {
      // No other process can hold a lease, so there are no notifications.
    },
    close: async () => {
      // The port belongs to the storage thread's handle, which closes it.
    },
  };
}
