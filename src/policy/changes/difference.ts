/**
 * Computes the changes between two versions of a configuration, for a `config.changed` audit
 * record. Both are flat lists of settings (`settings.ts`). The result is bounded to fit a record:
 * it keeps only the changed lines of long values, and only the first changes.
 */

import { isMemberList, type SettingChange } from './setting-changes.js';
import type { Setting } from './settings.js';
import { aligned } from './unnamed-items.js';

export interface Difference {
  readonly changes: readonly SettingChange[];
  /** Includes the changes that are not listed. */
  readonly total: number;
}

/** The most changes that are listed, which is more than anyone reads in one record. */
const CHANGES_MAX = 200;
/** Of a longer rule or schema, only the lines that changed are kept. */
const WHOLE_CHARACTERS_MAX = 600;
/** Bounds the work of masking. The record keeps far less. */
const VALUE_CHARACTERS_MAX = 8_192;

/** Below the length at which a record cuts a value. */
const PART_CHARACTERS_MAX = 1_900;
const WHOLE_LINES = new RegExp(`[^]{1,${PART_CHARACTERS_MAX}}(?:\\n|$)`, 'g');

/**
 * Matches the name of a setting whose lines are code. Those of any other are the items of a list.
 */
const CODE = /^[^:]*\.cedar/i;

/** Describes how the hidden parts of a setting differ; undefined if they do not. */
export type CompareHidden = (before: string, after: string) => string | undefined;

/**
 * Compares the settings by name. A secret shows only a placeholder, so its fingerprints are
 * compared instead.
 */
export function differenceOf(
  earlier: readonly Setting[],
  later: readonly Setting[],
  compareHidden: CompareHidden = (one, other) => (one === other ? undefined : 'changed'),
): Difference {
  const { before, after } = aligned({ before: earlier, after: later });
  const removed = new Map(before.map((setting) => [setting.name, setting]));
  const changes: SettingChange[] = [];
  for (const [name, { value, fingerprint }] of new Map(after.map((one) => [one.name, one]))) {
    const old = removed.get(name);
    removed.delete(name);
    if (old?.value !== value) {
      if (old === undefined) changes.push({ setting: name, before: null, after: value });
      else changes.push(...changesOfValue(name, old.value, value));
      continue;
    }
    const note = compareHidden(old.fingerprint ?? '', fingerprint ?? '');
    if (note) changes.push({ setting: name, before: value, after: `${value} (${note})` });
  }
  for (const { name, value } of removed.values()) {
    changes.push({ setting: name, before: value, after: null });
  }
  const all = changes.flatMap(inParts);
  return { changes: inTurns(all).slice(0, CHANGES_MAX).map(shortened), total: all.length };
}

/** Splits the change of a long list of members into several, because a record cuts long values. */
function inParts(change: SettingChange): SettingChange[] {
  const { setting, before, after } = change;
  const isLong = Math.max(before?.length ?? 0, after?.length ?? 0) > PART_CHARACTERS_MAX;
  if (!isLong || !isMemberList(setting)) return [change];
  const partsOf = (value: string | null): string[] => value?.match(WHOLE_LINES) ?? [];
  return [
    ...partsOf(before).map((part) => ({ setting, before: part.trim(), after: after && '…' })),
    ...partsOf(after).map((part) => ({ setting, before: before && '…', after: part.trim() })),
  ].filter((one) => one.before !== one.after);
}

/** For a list: the items that were removed or added, and separately a new order of the others. */
function changesOfValue(setting: string, before: string, after: string): SettingChange[] {
  const old = before.split('\n');
  const now = after.split('\n');
  const kept = sharedItems(old, now);
  if (CODE.test(setting) || kept.length === 0) return [{ setting, before, after }];
  const changes: SettingChange[] = [];
  if (kept.length < Math.max(old.length, now.length)) {
    changes.push({ setting, before: ownItems(old, now), after: ownItems(now, old) });
  }
  const reordered = sharedItems(now, old);
  const isMoved = (item: string, at: number): boolean => item !== reordered[at];
  const first = kept.findIndex(isMoved);
  if (first === -1) return changes;
  const end = kept.findLastIndex(isMoved) + 1;
  const moved = (items: readonly string[]): string => items.slice(first, end).join('\n');
  return [
    ...changes,
    { setting: `${setting} (order)`, before: moved(kept), after: moved(reordered) },
  ];
}

/** Whether `others` has each item too. A repeated item counts as often as it occurs. */
function areShared(items: readonly string[], others: readonly string[]): boolean[] {
  const counts = new Map<string, number>();
  for (const item of others) counts.set(item, (counts.get(item) ?? 0) + 1);
  return items.map((item) => {
    const count = counts.get(item) ?? 0;
    counts.set(item, count - 1);
    return count > 0;
  });
}

function sharedItems(items: readonly string[], others: readonly string[]): string[] {
  const shared = areShared(items, others);
  return items.filter((_, at) => shared[at]);
}

/** Replaces each run of items that `others` has too with an ellipsis. */
function ownItems(items: readonly string[], others: readonly string[]): string {
  const shared = areShared(items, others);
  return items
    .flatMap((item, at) => {
      if (!shared[at]) return item;
      return shared[at - 1] ? [] : '…';
    })
    .join('\n');
}

/** Interleaves the files' changes, so that many changes to one do not push out another's. */
function inTurns(changes: readonly SettingChange[]): SettingChange[] {
  const counts = new Map<string, number>();
  const ranked = changes.map((change) => {
    const file = fileOf(change);
    const turn = counts.get(file) ?? 0;
    counts.set(file, turn + 1);
    return { change, turn };
  });
  return ranked.sort((one, other) => one.turn - other.turn).map(({ change }) => change);
}

export function fileOf({ setting }: SettingChange): string {
  return setting.split(': ')[0] ?? setting;
}

function shortened({ setting, before, after }: SettingChange): SettingChange {
  const isLong = Math.max(before?.length ?? 0, after?.length ?? 0) > WHOLE_CHARACTERS_MAX;
  const whole = [before, after];
  const own =
    isLong && before && after && CODE.test(setting)
      ? [ownLines(before, after), ownLines(after, before)]
      : whole;
  // If only the order changed, no line is new.
  const [old = null, now = null] = (own[0] === own[1] ? whole : own).map((text) =>
    text?.slice(0, VALUE_CHARACTERS_MAX),
  );
  return { setting, before: old, after: now };
}

function ownLines(text: string, other: string): string {
  return ownItems(text.split('\n'), other.split('\n'));
}
