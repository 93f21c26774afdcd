/** Applies a setting to a parsed settings file, and reverts it. */
import {
  isSame,
  isTable,
  type Setting,
  type Table,
  valueAt,
} from '#coding-agents/settings/table.js';

/** A setting that was applied, with the value that it replaced. */
export interface Applied extends Setting {
  readonly before?: unknown;
}

export function apply(table: Table, setting: Setting): Applied {
  const before = valueAt(table, setting.path);
  if (!setting.isItem) {
    put(table, setting, setting.value);
    return { ...setting, before };
  }
  const items = before ?? [];
  if (!Array.isArray(items)) throw misshapen(setting, 'a list');
  const isListed = items.some((item) => isSame(item, setting.value));
  if (!isListed) put(table, setting, [...items, setting.value]);
  return setting;
}

export function revert(table: Table, applied: Applied): void {
  const now = valueAt(table, applied.path);
  if (applied.isItem && Array.isArray(now)) {
    const others = otherItems(now, applied);
    put(table, applied, others.length === 0 ? undefined : others);
  } else if (isSame(now, applied.value)) put(table, applied, applied.before);
}

function otherItems(items: readonly unknown[], { value }: Setting): unknown[] {
  return items.filter((item) => !isSame(item, value));
}

/** Creates missing parent tables, and removes those that a deletion leaves empty. */
export function put(table: Table, setting: Setting, value: unknown, depth = 0): void {
  const key = setting.path[depth] as string;
  let inner = value;
  if (depth < setting.path.length - 1) {
    if (value === undefined && valueAt(table, setting.path.slice(depth)) === undefined) return;
    const child = valueAt(table, [key]) ?? {};
    if (!isTable(child)) throw misshapen({ ...setting, path: [key] }, 'an object');
    put(child, setting, value, depth + 1);
    inner = Object.keys(child).length === 0 ? undefined : child;
  }
  if (inner === undefined) delete table[key];
  else table[key] = inner;
}

function misshapen({ file, path }: Setting, expected: string): Error {
  return new Error(`${path.join('.')} in ${file} must be ${expected}; nothing was changed`);
}
