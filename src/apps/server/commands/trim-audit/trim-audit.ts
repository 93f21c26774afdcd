/**
 * Runs `halo-server trim-audit`, which removes archived audit records from a database whose serving
 * role may not. It uses the owner's role. It compares each archive with the records itself, and
 * applies its own age limit, so it does not have to trust a server.
 */
import { join } from 'node:path';
import { isIntact, requireChain } from '#actors/audit-retention/archive-files.js';
import { ageMs } from '#actors/audit-retention/due-records.js';
import { MissingArchives } from '#actors/audit-retention/missing-archives.js';
import { archivesMissing } from '#actors/audit-retention/obstacles.js';
import {
  archiveKey,
  archiveName,
  readDocument,
  type StoredArchive,
} from '#actors/audit-retention/state.js';
import type { DataLocation } from '#command-line/options/data-location.js';
import { CodedError } from '#runtime/failure.js';
import { systemClock } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import { openData } from '#startup/open-data.js';
import type { Store } from '#storage/store.js';

/** Returns the number of records removed. Rejects with a `CodedError`. */
export async function trimAudit(
  where: DataLocation,
  directory: string,
  archiveAfterMs: number,
): Promise<number> {
  using _alive = keepProcessAlive();
  const { store, close } = await openData(where);
  return await trim(store, directory, archiveAfterMs).finally(close);
}

async function trim(store: Store, directory: string, archiveAfterMs: number): Promise<number> {
  const chain = store.evidence;
  const missing = await new MissingArchives(store, directory).find();
  if (missing.length > 0) {
    const { detail, nextStep } = archivesMissing(missing, directory);
    throw new CodedError('damaged', `${detail} ${nextStep}`);
  }
  for (let removed = 0; ;) {
    const [oldest] = await chain.page(-1, 1);
    const archive = await readDocument<StoredArchive>(store, archiveKey(oldest?.seq ?? 0));
    if (archive === undefined || (await chain.find(archive.ref))?.pending !== false) return removed;
    const age = await ageMs(chain, archive.to, systemClock.wallMs());
    if ((age ?? 0) < archiveAfterMs) return removed;
    const path = join(directory, archiveName(archive.from));
    if (!(await isIntact(directory, archive))) {
      throw new CodedError('damaged', `${path} is missing or changed, so its records are kept.`);
    }
    await requireChain(path, archive);
    await chain.removal?.remove(archive);
    removed += archive.to - archive.from + 1;
  }
}
