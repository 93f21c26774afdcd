import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { DirectLinker } from '#storage/chain-linker.js';
import { LOG_BYTES_MIN } from '#storage/file/log/generations.js';
import { contractEvidence } from '../fixtures/audit/contract-evidence.js';
import { openPatiently } from '../fixtures/replicas/file-patient-store.js';
import { registerStorageContract } from './contract.js';

function freshDirectory(): string {
  return mkdtempSync(join(tmpdir(), 'halos-file-'));
}

/** The log is replaced and a snapshot written about every ten commits. */
const SMALL_LOG_BYTES = 1_000;
const SMALL_SEGMENT_RECORDS = 300;
const linker = contractEvidence.store.linker as DirectLinker;

for (const logBytesMin of [LOG_BYTES_MIN, SMALL_LOG_BYTES]) {
  registerStorageContract({
    name: logBytesMin === LOG_BYTES_MIN ? 'file' : 'file, always writing a snapshot',
    open: async () => {
      const dataDir = freshDirectory();
      const small =
        logBytesMin === LOG_BYTES_MIN ? {} : { segmentRecordsMax: SMALL_SEGMENT_RECORDS };
      const opened = openPatiently(dataDir, { logBytesMin, linker, ...small });
      return {
        store: opened.connect(),
        another: async () => opened.connect(),
        leases: opened.leases,
        advance: opened.advance,
        close: async () => {
          await opened.close();
          rmSync(dataDir, { recursive: true });
        },
      };
    },
  });
}
