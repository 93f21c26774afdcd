/** Checks that the data in a backup loads, and that its audit log and archives are intact. */
import { join } from 'node:path';
import {
  ARCHIVE_KIND,
  archiveName,
  type StoredArchive,
} from '../../actors/audit/retention/state.js';
import { ARCHIVE_FOLDER } from '../../audit-format/format.js';
import { CHECKPOINTS_NAME } from '../../command-line/data-location.js';
import { CodedError } from '../../runtime/failure.js';
import type { ChainTail } from '../../storage/evidence-store.js';
import { listSegments } from '../../storage/file/chain/chain-files.js';
import { systemFileSystem } from '../../storage/file/directory/file-system.js';
import { StoppedStore } from '../../storage/file/directory/stopped-store.js';
import { requireWholeChain } from '../import/source-chain.js';
import { DATA, type Manifest } from './manifest.js';

export interface VerifiedData {
  readonly head: ChainTail;
  /** Older records that the backup lacks. The data can be restored without them. */
  readonly gaps: readonly string[];
}

/** Rejects with a `CodedError`. */
export async function verifyData(
  folder: string,
  manifest: Manifest,
  signingKeyFile: string,
): Promise<VerifiedData> {
  const dataDir = join(folder, DATA);
  const store = await StoppedStore.open({ dataDir });
  const gaps: string[] = [];
  const checkpointFile = join(dataDir, CHECKPOINTS_NAME);
  await requireWholeChain(store, { signingKeyFile, checkpointFile }).catch((error: unknown) => {
    if (!(error instanceof CodedError) || error.code !== 'chain_archived') throw error;
    gaps.push('The oldest segments of the audit log were moved out of the data directory.');
  });
  const [liveFrom = 0] = listSegments(systemFileSystem, dataDir);
  for (const { from, sha256, isDeleted, isMoved } of archivesOf(store)) {
    const found = manifest.files[join(DATA, ARCHIVE_FOLDER, archiveName(from))];
    if (isDeleted || isMoved || from >= liveFrom || found === sha256) continue;
    gaps.push(`The archive ${archiveName(from)} is ${found ? 'damaged' : 'missing'}.`);
  }
  return { head: store.head, gaps };
}

function archivesOf(store: StoppedStore): Iterable<StoredArchive> {
  const byName = new Map<string, StoredArchive>();
  for (const { rows } of store.rows(store.newestTimeMs)) {
    for (const { table, name, values } of rows) {
      if (table !== 'documents' || values[0] !== ARCHIVE_KIND) continue;
      byName.set(name, JSON.parse(String(values[3])));
    }
  }
  return byName.values();
}
