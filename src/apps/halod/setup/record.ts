/**
 * The record of a setup: what was applied to a client's files, and which of the user's values it
 * replaced, so that `--undo` can restore them.
 *
 * The record is in the state directory, and a copy outlives that directory. The replaced values can
 * be secrets, so they stay out of the client's directory, which users sync, mount and publish.
 */
import { mkdir, rm } from 'node:fs/promises';
import { dirname } from 'node:path';
import { readTable, tableOrEmpty } from '#coding-agents/settings/read-settings.js';
import { isTable } from '#coding-agents/settings/table.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import type { Random } from '#runtime/random.js';
import { write } from './settings-file.js';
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

/** Reads the entries about `files` from the record's copy. */
export async function readCopy(copyFile: string, files: readonly string[]): Promise<Applied[]> {
  const { applied } = await tableOrEmpty(copyFile);
  return entriesIn(applied).filter(({ file }) => files.includes(file));
}

/** Returns the well-formed entries of a list, without those that an edit has damaged. */
export function entriesIn(list: unknown): Applied[] {
  const isPath = (path: unknown): boolean =>
    Array.isArray(path) && path.length > 0 && path.every((key) => typeof key === 'string');
  return Array.isArray(list) ? list.filter((one) => isTable(one) && isPath(one['path'])) : [];
}

/** Saves the record and its copy, or removes them if the record is empty. */
export async function saveRecord(
  { recordFile, copyFile }: RecordFiles,
  record: SetupRecord,
  random: Random,
): Promise<void> {
  if (record.applied.length === 0) await rm(recordFile, { force: true });
  else await write(recordFile, JSON.stringify(record), random);
  // Setup works without the copy, as it must where only the settings file itself is writable.
  if (copyFile !== undefined) await saveCopy(copyFile, record, random).catch(() => undefined);
}

async function saveCopy(file: string, { applied }: SetupRecord, random: Random): Promise<void> {
  if (applied.length === 0) return rm(file, { force: true });
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  await replacePrivateFile(file, JSON.stringify({ applied }), random);
}
