/**
 * `halo backup --keep`, for a daily timer: adds a dated backup to a series, and deletes the oldest.
 * It writes the outcome to a status file, from which the server's overview reports a failure.
 */
import { dirname, join, resolve } from 'node:path';
import {
  BACKUP_STATUS_FILE,
  type BackupStatus,
  readBackupStatus,
} from '#apps/server/backup-status.js';
import { ENVIRONMENT_FILE } from '#command-line/api/local-server.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import { type Console, printable } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';
import { CodedError } from '#runtime/failure.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { isPresent } from '#runtime/files/is-present.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { type DisposableLock, lockDirectory } from '#storage/file/directory/directory-lock.js';
import { setupPath } from '../up/options.js';
import { type Backup, type BackupRequest, makeBackup, planBackup, reportBackup } from './backup.js';
import { requireSpace } from './free-space.js';
import { INCOMPLETE, Series } from './series.js';

/**
 * The longest failure that is saved. It is enough for the console to show the first missing files.
 */
const FAILURE_LENGTH_MAX = 1_000;

/** Returns the exit code. */
export async function runDailyBackup(
  request: BackupRequest,
  keep: number,
  console: Console,
): Promise<number> {
  const directory = setupPath(request.directory);
  if (!isPresent(join(directory, ENVIRONMENT_FILE))) {
    throw new UsageError(`${directory} is not a setup: name the directory of \`halo init\``);
  }
  const statusFile = resolve(directory, BACKUP_STATUS_FILE);
  using _lock = await lockBackups(dirname(statusFile));
  const before = await readBackupStatus(statusFile);
  // If the data's disk is full, a backup to another disk matters more than its report.
  const save = (status: BackupStatus): Promise<void> =>
    replacePrivateFile(statusFile, `${JSON.stringify(status)}\n`, systemRandom).catch(
      ({ message }: Error) => console.err(`halo: warning: ${printable(message)}\n`),
    );
  const saveFailure = (reason: string): Promise<void> =>
    save({ succeededAtMs: before?.succeededAtMs, failure: reason.slice(0, FAILURE_LENGTH_MAX) });
  try {
    await save({ unfinishedSinceMs: systemClock.wallMs(), ...before });
    const backup = await addToSeries(request, keep, console);
    if (backup.gaps.length > 0) await saveFailure(backup.gaps.join(' '));
    else await save({ succeededAtMs: systemClock.wallMs() });
    return reportBackup(backup, console);
  } catch (error) {
    await saveFailure((error as Error).message);
    throw error;
  }
}

async function lockBackups(folder: string): Promise<DisposableLock> {
  makeFolder(folder);
  const options = { dataDir: folder, fileSystem: systemFileSystem, random: systemRandom };
  return lockDirectory(options).catch((error: unknown) => {
    if (!(error instanceof CodedError) || error.code !== 'directory_held') throw error;
    throw new CodedError(error.code, 'another `halo backup --keep` of this setup is running');
  });
}

async function addToSeries(
  request: BackupRequest,
  keep: number,
  console: Console,
): Promise<Backup> {
  const parent = resolve(request.folder);
  const series = await Series.of(setupPath(request.directory), parent);
  const folder = series.pathAt(systemClock.wallMs());
  const plan = await planBackup({ ...request, folder }, console);
  makeFolder(parent);
  await series.removeDrafts();
  await requireSpace(plan.setup, parent);
  const backup = await makeBackup({ ...plan, earlierSeal: await series.newestSeal() }, INCOMPLETE);
  const deleted = await series.prune(backup.folder, keep);
  const notes = [...backup.notes, ...deleted.map((path) => `Deleted ${path}.`)];
  const others = await series.countOthers();
  if (others > 0) notes.push(`Left alone: ${others} from another machine or directory.`);
  return { ...backup, notes };
}
