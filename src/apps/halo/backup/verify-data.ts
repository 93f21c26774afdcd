/** Checks that a backup's data loads, and that its audit log, archives and activity are intact. */
import { join } from 'node:path';
import { parseFields } from '#actors/audit-chain/cli/source.js';
import { ARCHIVE_KIND, archiveName, type StoredArchive } from '#actors/audit-retention/state.js';
import { BlockFile } from '#actors/calls/records/block-file.js';
import {
  activityFolder,
  BLOCK_KIND,
  type BlockSummary,
} from '#actors/calls/records/block-summary.js';
import { requireSignedChain } from '#apps/server/commands/import/source-chain.js';
import { ARCHIVE_FOLDER } from '#audit/format/format.js';
import { parseKeyring } from '#audit/format/keyring.js';
import { CHECKPOINTS_NAME } from '#command-line/options/data-location.js';
import { CodedError } from '#runtime/failure.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { fromJson } from '#runtime/json.js';
import type { ChainTail } from '#storage/evidence-store.js';
import { listSegments } from '#storage/file/chain/chain-files.js';
import { StoppedStore } from '#storage/file/directory/stopped-store.js';
import { DATA, type Manifest } from './manifest.js';
import { keyIdAfter, textAt } from './redo/changes.js';
import type { SigningKeys } from './signing-keys.js';

export interface VerifiedData {
  readonly head: ChainTail;
  /** Older records that the backup lacks. The data can be restored without them. */
  readonly gaps: readonly string[];
  /** Activity files that an operator has removed, which is how a damaged one is dealt with. */
  readonly notes: readonly string[];
}

/** Verifies the backup in `folder`. Rejects with a `CodedError` if it cannot be restored. */
export async function verifyData(
  folder: string,
  keys: SigningKeys,
  manifest: Manifest,
): Promise<VerifiedData> {
  const dataDir = join(folder, DATA);
  const store = await StoppedStore.open({ dataDir });
  const gaps: string[] = [];
  const notes: string[] = [];
  await verifyChain(store, keys, join(dataDir, CHECKPOINTS_NAME)).catch((error: unknown) => {
    if (!(error instanceof CodedError) || error.code !== 'chain_archived') throw error;
    gaps.push('The oldest segments of the audit log were moved out of the data directory.');
  });
  const [liveFrom = 0] = listSegments(systemFileSystem, dataDir);
  const { archives, blocks } = storedFiles(store);
  for (const { from, sha256, isDeleted, isMoved } of archives) {
    const found = manifest.files[join(DATA, ARCHIVE_FOLDER, archiveName(from))];
    if (isDeleted || isMoved || from >= liveFrom || found === sha256) continue;
    gaps.push(`The archive ${archiveName(from)} is ${found ? 'damaged' : 'missing'}.`);
  }
  for (const { id, count } of blocks) {
    const path = join(activityFolder(DATA), id);
    const name = `The activity file ${join(activityFolder(''), id)}`;
    if (!(path in manifest.files)) notes.push(`${name} is missing.`);
    else if (!(await BlockFile.use(join(folder, path), count, (block) => block.isIntact()))) {
      gaps.push(`${name} is damaged.`);
    }
  }
  return { head: store.head, gaps, notes };
}

async function verifyChain(store: StoppedStore, keys: SigningKeys, checkpointFile: string) {
  const [oldest] = store.chain();
  if (oldest === undefined) return;
  const firstKeyId = textAt(parseFields(oldest.texts[0] ?? ''), 'key_id');
  const pem = keys.pem(keyIdAfter(parseFields(store.head.record)), [firstKeyId]);
  await requireSignedChain(store, parseKeyring(pem), checkpointFile);
}

/** The files that the stored data refers to. */
function storedFiles(store: StoppedStore) {
  const archives = new Map<string, StoredArchive>();
  const blocks = new Map<string, BlockSummary>();
  for (const { rows } of store.rows(store.newestTimeMs)) {
    for (const { table, name, values, isDeleted } of rows) {
      const [kind, , , body] = values;
      if (table !== 'documents' || (kind !== ARCHIVE_KIND && kind !== BLOCK_KIND)) continue;
      const documents = kind === ARCHIVE_KIND ? archives : blocks;
      if (isDeleted) documents.delete(name);
      else documents.set(name, fromJson(String(body)));
    }
  }
  return { archives: archives.values(), blocks: blocks.values() };
}
