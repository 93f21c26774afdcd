/**
 * Changes to a data directory whose server is stopped. They reject with a `StoreError`:
 * `directory_held`, `damaged`, `incompatible` or `store_unavailable`.
 */

import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { type Log, silentLog } from '#runtime/log/log.js';
import { type Random, systemRandom } from '#runtime/random.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { FileDatabase } from '../writer/file-database.js';
import { lockDirectory } from './directory-lock.js';

export interface StoppedOptions {
  readonly dataDir: string;
  readonly fileSystem?: FileSystem;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly log?: Log;
}

/** After a restore, so that no client takes the restored history for the one that it knows. */
export function startNewEpoch(options: StoppedOptions): Promise<{ before: string; epoch: string }> {
  return withDatabase(options, async (database) => {
    const before = database.tables.epoch;
    await new Promise<void>((resolve, reject) => database.startEpoch(resolve, reject));
    return { before, epoch: database.tables.epoch };
  });
}

async function withDatabase<Result>(
  options: StoppedOptions,
  work: (database: FileDatabase) => Promise<Result>,
): Promise<Result> {
  const { fileSystem = systemFileSystem, clock = systemClock, random = systemRandom } = options;
  const { dataDir, log = silentLog } = options;
  using _lock = await lockDirectory({ dataDir, fileSystem, random });
  const database = FileDatabase.open({ dataDir, fileSystem, clock, random, log });
  return await work(database).finally(() => database.close());
}
