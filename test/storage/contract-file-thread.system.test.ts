/** The storage contract on the file backend with its storage thread, as a server runs it. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from '../../src/runtime/time/clock.js';
import { FileStore } from '../../src/storage/file/client/file-store.js';
import { startStorageThread } from '../../src/storage/file/client/storage-thread.js';
import { CONTRACT_PEM } from '../fixtures/audit/contract-evidence.js';
import { registerStorageContract } from './contract.js';

registerStorageContract({
  name: 'file, storage thread',
  open: async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'halos-file-'));
    const thread = await startStorageThread({ dataDir, signingKeyPem: CONTRACT_PEM });
    const stores: FileStore[] = [];
    const another = async (): Promise<FileStore> => {
      const store = new FileStore(thread.connect(), systemClock);
      stores.push(store);
      return store;
    };
    return {
      store: await another(),
      another,
      leases: () => thread.leases,
      close: async () => {
        await Promise.all(stores.map((store) => store.close()));
        await thread.close();
        rmSync(dataDir, { recursive: true });
      },
    };
  },
});
