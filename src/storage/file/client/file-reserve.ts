/** Another thread's access to the storage thread's disk reserve. */
import { stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { isDiskFull } from '#runtime/files/disk-full.js';
import type { DiskReserve } from '../../disk-reserve.js';
import type { StorageCalls } from './storage-calls.js';

export function fileReserve(calls: StorageCalls, dataDir: string): DiskReserve {
  return {
    status: () => calls.call('reserve', {}),
    borrow: async (path, bytes, write) => {
      try {
        return await write();
      } catch (error) {
        if (!isDiskFull(error) || (await deviceOf(path)) !== (await deviceOf(dataDir))) throw error;
      }
      await calls.call('lend', { bytes });
      try {
        return await write();
      } finally {
        calls.send({ type: 'endLoan' });
      }
    },
  };
}

/** The file system that has the path, or would have it. */
async function deviceOf(path: string): Promise<number | undefined> {
  const found = await stat(path).catch(() => undefined);
  return found?.dev ?? (dirname(path) === path ? undefined : deviceOf(dirname(path)));
}
