/**
 * The last step of a file backend upgrade, the counterpart of `halo-server migrate --finish`.
 *
 * New storage uses this release's newest envelope format immediately. Existing storage keeps its
 * format, even under a newer release. Raising it on open would be safe for a single process, but a
 * rollback an hour later would find unreadable records. So it is raised only when the operator
 * confirms that there will be no rollback.
 */

import { type Log, silentLog } from '../../../runtime/log/log.js';
import { type Random, systemRandom } from '../../../runtime/random.js';
import { type Clock, systemClock } from '../../../runtime/time/clock.js';
import type { SupersededRecords } from '../../superseded.js';
import { FileDatabase } from '../writer/file-database.js';
import { lockDirectory } from './directory-lock.js';
import { type FileSystem, systemFileSystem } from './file-system.js';

export interface FinishOptions {
  readonly dataDir: string;
  readonly fileSystem?: FileSystem;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly log?: Log;
  readonly superseded?: SupersededRecords;
}

/**
 * Raises the format that records are written in. The server must be stopped. Rejects with
 * `StoreError`: `directory_held`, `damaged`, `incompatible`, `store_unavailable`.
 */
export async function finishUpgrade(options: FinishOptions): Promise<void> {
  const { fileSystem = systemFileSystem, clock = systemClock, random = systemRandom } = options;
  const { dataDir, log = silentLog, superseded } = options;
  const lock = await lockDirectory({ dataDir, fileSystem, random });
  try {
    const database = FileDatabase.open({ dataDir, fileSystem, clock, random, log });
    try {
      await new Promise<void>((resolve, reject) => database.raiseWriteFormat(resolve, reject));
      if (superseded !== undefined) await database.removeSuperseded(superseded);
    } finally {
      await database.close();
    }
  } finally {
    lock.release();
  }
}
