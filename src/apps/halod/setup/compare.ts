/**
 * Compares one desired setting with a client's settings file. It is a three-way comparison: the
 * record of what `halod` wrote shows whether a difference comes from an earlier `halod` or from the
 * user. The background upkeep and `halod status` both use it.
 */
import { handlersOf } from '#coding-agents/settings/hook-settings.js';
import {
  isSame,
  isTable,
  type Setting,
  type Table,
  valueAt,
} from '#coding-agents/settings/table.js';
import { foreignDirectoryIn, isOwn } from './own-settings.js';
import type { Applied } from './table-edits.js';

export interface Comparison {
  /** The desired setting, without the keys for which the user has added a value. */
  readonly setting: Setting;
  readonly recorded: Applied | undefined;
  /** The value in the file, or for an item the one that corresponds to it. */
  readonly found: unknown;
  /** The desired value, with the keys that the user has added. */
  readonly merged: unknown;
  /**
   * - `missing`: it was never applied here.
   * - `outdated`: it is as an earlier `halod` wrote it.
   * - `removed`, `changed`: by the user.
   * - `foreign`: it names the `halod` of another machine.
   */
  readonly state: 'current' | 'missing' | 'outdated' | 'removed' | 'changed' | 'foreign';
}

/**
 * Classifies one setting. `applied` is the record of what `halod` wrote, and `table` is the parsed
 * file. If the file still has a recorded value, the setting is `current` or `outdated`, and keys
 * that the user has added to it are kept. Any other value is `current` only if it includes the
 * desired one.
 */
export function compare(
  desired: Setting,
  applied: readonly Applied[],
  table: Table,
  statePath: string,
): Comparison {
  const candidates = applied.filter((one) => isSamePlace(one, desired));
  const found = locate(desired, candidates, table, statePath);
  // After an interrupted write, the record has both the old and the new value.
  const written = candidates.findLast(({ value }) => includes(found, value));
  const recorded = written ?? candidates.at(-1);
  const comparison = { setting: desired, recorded, found, merged: desired.value };
  if (foreignDirectoryIn(found, statePath) !== undefined)
    return { ...comparison, state: 'foreign' };
  if (written !== undefined) {
    const userKeys = withoutKeysOf(found, written.value);
    const setting = { ...desired, value: withoutKeysOf(desired.value, userKeys) };
    const merged = withKeysOf(setting.value, userKeys);
    return {
      ...comparison,
      setting,
      merged,
      state: isSame(found, merged) ? 'current' : 'outdated',
    };
  }
  if (includes(found, desired.value)) return { ...comparison, state: 'current' };
  if (found !== undefined) return { ...comparison, state: 'changed' };
  return { ...comparison, state: recorded === undefined ? 'missing' : 'removed' };
}

export function isSamePlace(one: Setting, other: Setting): boolean {
  return one.file === other.file && isSame(one.path, other.path);
}

/** Returns the file's value for a setting. For a list item, such as a hook, it finds the item. */
function locate(
  desired: Setting,
  recorded: readonly Applied[],
  table: Table,
  statePath: string,
): unknown {
  const found = valueAt(table, desired.path);
  if (!desired.isItem) return found;
  const items: unknown[] = Array.isArray(found) ? found : [];
  return (
    items.find((item) => [desired, ...recorded].some(({ value }) => includes(item, value))) ??
    items.find((item) => [item, ...handlersOf(item)].some((handler) => isOwn(handler, statePath)))
  );
}

/** Whether `found` has all of `written`. The user may add keys to a table that setup wrote. */
function includes(found: unknown, written: unknown): boolean {
  if (!isTable(found) || !isTable(written)) return isSame(found, written);
  return Object.entries(written).every(([key, value]) => includes(found[key], value));
}

/** The keys of `value` that `other` lacks, at any depth. */
function withoutKeysOf(value: unknown, other: unknown): unknown {
  if (other === undefined) return value;
  if (!isTable(value) || !isTable(other)) return undefined;
  const kept = Object.entries(value)
    .map(([key, inner]) => [key, withoutKeysOf(inner, valueAt(other, [key]))])
    .filter(([, inner]) => inner !== undefined);
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/** Merges the keys of `added` into `value`, at any depth. */
function withKeysOf(value: unknown, added: unknown): unknown {
  if (!isTable(value) || !isTable(added)) return added === undefined ? value : added;
  const both = Object.entries(added).map(([key, inner]) => [key, withKeysOf(value[key], inner)]);
  return { ...value, ...Object.fromEntries(both) };
}
