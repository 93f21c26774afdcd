/**
 * What was applied to a client's files, and which of the user's values it replaced. The record is
 * in the state directory, and a copy next to the settings outlives that directory. The replaced
 * values can be secrets, so they never go into the settings file, which users share and publish.
 */
import { rm } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { readTable, tableOrEmpty } from '#coding-agents/settings/read-settings.js';
import { isTable } from '#coding-agents/settings/table.js';
import type { Random } from '#runtime/random.js';
import { settingsAlone, write } from './settings-file.js';
import type { Applied } from './table-edits.js';

export interface SetupRecord {
  /** The first is in the client's main file. */
  readonly applied: readonly Applied[];
  /** The version of `halod` that applied them. Releases up to 1.1 leave it out. */
  readonly version?: string | undefined;
}

export interface RecordFiles {
  readonly recordFile: string;
  readonly copyFile?: string | undefined;
}

export async function readRecord(recordFile: string): Promise<SetupRecord> {
  return { applied: [], ...(await readTable(recordFile)) };
}

/** Only the entries about `files` count, because the copy may have come from another machine. */
export async function readCopy(copyFile: string, files: readonly string[]): Promise<Applied[]> {
  return entriesIn((await tableOrEmpty(copyFile))['applied'])
    .map((one) => ({ ...one, file: join(dirname(copyFile), String(one.file)) }))
    .filter(({ file }) => files.includes(file));
}

/** Leaves out whatever an edit has damaged. */
export function entriesIn(list: unknown): Applied[] {
  const isPath = (path: unknown): boolean =>
    Array.isArray(path) && path.length > 0 && path.every((key) => typeof key === 'string');
  return Array.isArray(list) ? list.filter((one) => isTable(one) && isPath(one['path'])) : [];
}

/** An empty record is removed. */
export async function saveRecord(
  { recordFile, copyFile }: RecordFiles,
  record: SetupRecord,
  random: Random,
): Promise<void> {
  if (record.applied.length === 0) await rm(recordFile, { force: true });
  else await write(recordFile, JSON.stringify(record), random);
  if (copyFile === undefined) return;
  if (record.applied.length === 0) return rm(copyFile, { force: true });
  const directory = dirname(copyFile);
  const value = record.applied.map((one) => ({ ...one, file: relative(directory, one.file) }));
  // Setup works without the copy, as it must where only the settings file itself is writable.
  try {
    const [[, text = ''] = []] = settingsAlone([{ file: copyFile, path: ['applied'], value }]);
    await write(copyFile, text, random);
  } catch {
    return;
  }
}
