/**
 * The layout of a data directory:
 *
 * - `log-<generation>.jsonl`: the commits of one generation, one per line. The highest is active.
 * - `snapshot-<generation>.jsonl`: the contents of all logs before that generation. The state is
 *   the newest snapshot plus the logs from its generation on; older files are removed.
 * - `*.tmp`: an unfinished log or snapshot; removed on open.
 * - `lock-<n>.sock`: the directory lock (`directory-lock.ts`).
 * - `chain/<seq>.jsonl`: audit log segments (`../chain/chain-files.ts`). A commit log is removed
 *   only when its audit records are durable in them.
 * - `chain-index/<seq>.index`: the search indexes of full segments; rebuilt if missing.
 * - `reserve/`: disk space that is held back (`reserve.ts`); recreated if missing.
 * - `archive/`, `activity/`: files of the retention and calls modules.
 *
 * Other files are left untouched.
 */
import { join } from 'node:path';
import type { FileSystem } from '#runtime/files/file-system.js';
import { damaged } from '../log/line-format.js';

/** Zero-padded, so that names sort by generation. */
const GENERATION_DIGITS = 10;
const LOG_NAME = /^log-(\d{10})\.jsonl$/;
const SNAPSHOT_NAME = /^snapshot-(\d{10})\.jsonl$/;
const UNFINISHED_NAME = /^(log|snapshot)-\d{10}\.jsonl\.tmp$/;

export function isStorageFile(name: string): boolean {
  return /^(log|snapshot)-\d{10}\.jsonl|^lock-.+\.sock$|^chain$/.test(name);
}

export interface DataFiles {
  /** Generation of the newest snapshot; undefined when there is none. */
  readonly snapshot: number | undefined;
  /** Generations of the logs after the snapshot, ascending without gaps. Empty for new storage. */
  readonly logs: readonly number[];
  /** Paths of obsolete and unfinished files. */
  readonly leftOver: readonly string[];
}

export function logPath(dataDir: string, generation: number): string {
  return join(dataDir, `log-${String(generation).padStart(GENERATION_DIGITS, '0')}.jsonl`);
}

/** The snapshot of everything before that generation. */
export function snapshotPath(dataDir: string, generation: number): string {
  return join(dataDir, `snapshot-${String(generation).padStart(GENERATION_DIGITS, '0')}.jsonl`);
}

/** The temporary name that a file has until it is durable. */
export function temporaryPath(path: string): string {
  return `${path}.tmp`;
}

/** Throws `damaged` when a log that the state needs is missing. */
export function findDataFiles(fileSystem: FileSystem, dataDir: string): DataFiles {
  const names = fileSystem.list(dataDir);
  const generations = (pattern: RegExp): number[] =>
    names
      .map((name) => pattern.exec(name)?.[1])
      .filter((digits) => digits !== undefined)
      .map(Number)
      .sort((one, other) => one - other);
  const snapshots = generations(SNAPSHOT_NAME);
  const snapshot = snapshots.at(-1);
  const allLogs = generations(LOG_NAME);
  const logs = allLogs.filter((generation) => generation >= (snapshot ?? 0));
  checkNoGap(dataDir, snapshot, logs);
  const leftOver = [
    ...names.filter((name) => UNFINISHED_NAME.test(name)).map((name) => join(dataDir, name)),
    ...allLogs.filter((log) => !logs.includes(log)).map((log) => logPath(dataDir, log)),
    ...snapshots.filter((old) => old !== snapshot).map((old) => snapshotPath(dataDir, old)),
  ];
  return { snapshot, logs, leftOver };
}

function checkNoGap(dataDir: string, snapshot: number | undefined, logs: readonly number[]): void {
  const first = snapshot ?? 1;
  const expected = logs.map((_, i) => first + i);
  const missing =
    snapshot !== undefined && logs.length === 0
      ? first
      : expected.find((generation, i) => logs[i] !== generation);
  if (missing !== undefined) throw damaged(logPath(dataDir, missing), 1, 0, 'the file is missing');
}
