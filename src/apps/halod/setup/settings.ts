/**
 * Writes a setup's settings into a coding agent's files. It first reverts the previous setup, and
 * then applies the new settings, so an undo is a setup with no settings.
 *
 * The record is a file that lists each applied setting with the user's value that it replaced. A
 * table is a parsed settings file. Trust entries are the settings with which a client such as Codex
 * marks a hook as approved. They can depend on the hook's position, so they move when a hook is
 * removed.
 */
import { dirname } from 'node:path';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { HOOKS, PROMPT_HOOKS } from '#coding-agents/settings/hook-settings.js';
import {
  parseSettings,
  readSettings,
  tableOrEmpty,
} from '#coding-agents/settings/read-settings.js';
import {
  isSame,
  isTable,
  type Setting,
  type Table,
  valueAt,
} from '#coding-agents/settings/table.js';
import type { Random } from '#runtime/random.js';
import { isOwn, isTakenOver, ownSettings, removeFromSharedGroups } from './own-settings.js';
import { readCopy, readRecord, saveRecord } from './record.js';
import { render, requireWritable, write } from './settings-file.js';
import { type Applied, apply, revert } from './table-edits.js';

export interface Replacement {
  /** The client's files, the main one first. They are searched for values that run `halod`. */
  readonly files?: readonly string[];
  /** Where the record's copy is. */
  readonly copyFile?: string | undefined;
  /** The version of `halod`, for the record. */
  readonly version?: string;
  /** The trust entries for the hooks in a file's new table, which the same write adds. */
  readonly trustFor?: (hooks: readonly Setting[], table: Table) => Setting[];
}

/**
 * Replaces the settings that `recordFile` lists with `settings`, and returns the changed files. A
 * value that the user has changed since is not reverted, unless it still runs `halod`. If a file is
 * invalid or read-only, none is written.
 */
export async function replaceSettings(
  recordFile: string,
  settings: readonly Setting[],
  random: Random,
  replacement: Replacement = {},
): Promise<string[]> {
  const { files = [], copyFile, version, trustFor } = replacement;
  const earlier = await earlierSettings(recordFile, replacement);
  const applied: Applied[] = [];
  const newTexts = new Map<string, string>();
  const statePath = dirname(recordFile);
  for (const file of new Set([...[...settings, ...earlier].map((one) => one.file), ...files])) {
    const { text, table, newline } = await readSettings(file);
    const previous = earlier.filter((one) => one.file === file);
    const desired = settings.filter((one) => one.file === file);
    const hookLists = [HOOKS, PROMPT_HOOKS].map((path) => ({ path, items: valueAt(table, path) }));
    const merged = desired.map((one) => withAddedKeys(one, table, statePath));
    const unrecorded = revertAll(file, table, previous, statePath);
    const movedTrust = hookLists
      .flatMap(({ path, items }) =>
        Object.values(SETUP_PARTS).flatMap(
          (part) => part.moveTrust?.(file, table, path, items) ?? [],
        ),
      )
      .map((path) => ({ path }));
    applied.push(...desired.map((one, at) => ({ ...apply(table, merged[at] ?? one), ...one })));
    const hooks = desired.filter(({ isItem }) => isItem);
    const trust = trustFor?.(hooks, table) ?? [];
    applied.push(...trust.map((one) => apply(table, one)));
    if (isSame(table, parseSettings(file, text))) continue;
    requireWritable(file);
    const touched = [...previous, ...unrecorded, ...movedTrust, ...desired, ...trust];
    newTexts.set(file, render(file, text, table, touched).replaceAll('\n', newline));
  }
  const writeRecord = (all: Applied[]) =>
    saveRecord({ recordFile, copyFile }, { applied: all, version }, random);
  // Recorded first, so that `--undo` works wherever this is interrupted.
  if (newTexts.size > 0) await writeRecord([...earlier, ...applied]);
  for (const [file, text] of newTexts) await write(file, text, random);
  await writeRecord(applied);
  return [...newTexts.keys()];
}

/** The file's table without the settings of an earlier setup. */
export async function originalTable(
  recordFile: string,
  file: string,
  replacement: Replacement,
): Promise<Table> {
  const { table } = await readSettings(file);
  const earlier = await earlierSettings(recordFile, replacement);
  const applied = earlier.filter((one) => one.file === file);
  revertAll(file, table, applied, dirname(recordFile));
  return table;
}

/**
 * Returns what the previous setup applied, from its record or else from the copy. The copy counts
 * only while the file is set up, because an older `halod` undoes a setup without removing it.
 */
async function earlierSettings(
  recordFile: string,
  { files = [], copyFile }: Replacement,
): Promise<readonly Applied[]> {
  const { applied } = await readRecord(recordFile);
  const [main] = files;
  if (applied.length > 0 || main === undefined || copyFile === undefined) return applied;
  const isSetUp = ownSettings(main, await tableOrEmpty(main), dirname(recordFile)).length > 0;
  return isSetUp ? readCopy(copyFile, files) : [];
}

/** Keeps the keys that the user or the client has added to a table that setup wrote. */
function withAddedKeys(setting: Setting, table: Table, statePath: string): Setting {
  const currentValue = valueAt(table, setting.path);
  if (!isTable(currentValue) || !isTable(setting.value) || !isOwn(currentValue, statePath))
    return setting;
  return { ...setting, value: { ...currentValue, ...setting.value } };
}

/** Reverts `applied` in `table`, and removes any other settings that run `halod`. Returns those. */
function revertAll(
  file: string,
  table: Table,
  applied: readonly Applied[],
  statePath: string,
): Setting[] {
  // Found first, because some are recognizable only next to a command that is about to go.
  const isListed = ({ path }: Setting): boolean => applied.some((one) => isSame(one.path, path));
  const unlisted = ownSettings(file, table, statePath).filter((one) => !isListed(one));
  for (const one of applied.toReversed()) {
    if (isTakenOver(one, table)) continue;
    const currentValue = valueAt(table, one.path);
    const isEdited = isOwn(one.value, statePath) && isOwn(currentValue, statePath);
    // `revert` restores the user's value only if the setting is still as recorded. Two more cases
    // count as that: an edited value that still runs `halod`, and a deleted one, since a user who
    // deletes setup's value has not given up the one that it replaced.
    const isReverted = !one.isItem && (isEdited || currentValue === undefined);
    revert(table, isReverted ? { ...one, value: currentValue } : one);
  }
  const unrecorded = [...unlisted, ...ownSettings(file, table, statePath)];
  for (const one of unrecorded) revert(table, one);
  removeFromSharedGroups(file, table, statePath);
  return unrecorded;
}
