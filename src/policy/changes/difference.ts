/** The difference between two versions of a configuration. */
import type { Setting } from './settings.js';

/** Null means that the setting is absent. */
export type SettingChange = {
  readonly setting: string;
  readonly before: string | null;
  readonly after: string | null;
};

export interface Difference {
  readonly changes: readonly SettingChange[];
  /** Includes the changes that are not listed. */
  readonly total: number;
}

/** More than anyone reads in one record. */
const CHANGES_MAX = 200;
/** Of a longer value, only the lines that changed are kept. */
const WHOLE_CHARACTERS_MAX = 600;
/** Bounds the work of masking. The record keeps far less. */
const VALUE_CHARACTERS_MAX = 8_192;

/** Describes how the hidden parts of a setting differ; undefined if they do not. */
export type CompareHidden = (before: string, after: string) => string | undefined;

export function differenceOf(
  before: readonly Setting[],
  after: readonly Setting[],
  compareHidden: CompareHidden = (one, other) => (one === other ? undefined : 'changed'),
): Difference {
  const removed = new Map(before.map((setting) => [setting.name, setting]));
  const changes: SettingChange[] = [];
  for (const [name, { value, fingerprint }] of new Map(after.map((one) => [one.name, one]))) {
    const old = removed.get(name);
    removed.delete(name);
    if (old?.value !== value) {
      changes.push({ setting: name, before: old?.value ?? null, after: value });
      continue;
    }
    const note = compareHidden(old.fingerprint ?? '', fingerprint ?? '');
    if (note) changes.push({ setting: name, before: value, after: `${value} (${note})` });
  }
  for (const { name, value } of removed.values()) {
    changes.push({ setting: name, before: value, after: null });
  }
  return { changes: inTurns(changes).slice(0, CHANGES_MAX).map(shortened), total: changes.length };
}

/** Each file gets its turn, so that many changes to one do not push out another's. */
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
    isLong && before && after ? [ownLines(before, after), ownLines(after, before)] : whole;
  // If only the order changed, no line is new.
  const [old = null, now = null] = (own[0] === own[1] ? whole : own).map((text) =>
    text?.slice(0, VALUE_CHARACTERS_MAX),
  );
  return { setting, before: old, after: now };
}

/** Replaces each run of lines that `other` has too with an ellipsis. */
function ownLines(text: string, other: string): string {
  const shared = new Set(other.split('\n'));
  return text
    .split('\n')
    .map((line) => (shared.has(line) ? '…' : line))
    .filter((line, at, lines) => line !== '…' || lines[at - 1] !== '…')
    .join('\n');
}
