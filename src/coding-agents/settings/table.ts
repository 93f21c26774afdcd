/**
 * A settings file as parsed data, whether it is JSON or TOML, and one setting within such a file.
 */

export type Table = Record<string, unknown>;

export interface Setting {
  readonly file: string;
  readonly path: readonly string[];
  /** Undefined removes the key. */
  readonly value: unknown;
  /** Adds `value` to the list at `path`, and keeps its other items. */
  readonly isItem?: boolean;
}

export function isTable(value: unknown): value is Table {
  const isObject = typeof value === 'object' && value !== null;
  return isObject && !Array.isArray(value) && !(value instanceof Date);
}

export function valueAt(table: Table, path: readonly string[]): unknown {
  return path.reduce<unknown>(
    (value, key) => (isTable(value) && Object.hasOwn(value, key) ? value[key] : undefined),
    table,
  );
}

/** Compares two values deeply. Ignores the order of keys. An empty table equals an absent one. */
export function isSame(one: unknown, other: unknown): boolean {
  if (Array.isArray(one) && Array.isArray(other)) {
    return one.length === other.length && one.every((item, at) => isSame(item, other[at]));
  }
  if (one instanceof Date && other instanceof Date) return one.getTime() === other.getTime();
  if (Object.is(one, other)) return true;
  const left = one === undefined ? {} : one;
  const right = other === undefined ? {} : other;
  if (!isTable(left) || !isTable(right)) return false;
  return Object.keys({ ...left, ...right }).every((key) =>
    isSame(valueAt(left, [key]), valueAt(right, [key])),
  );
}

/** The table's value at `path`, as a setting. */
export function settingAt(file: string, table: Table, ...path: string[]): Setting {
  return { file, path, value: valueAt(table, path) };
}

/** One setting for each key of the table under `key`. */
export function settingsUnder(file: string, table: Table, key: string): Setting[] {
  const names = Object.keys(isTable(table[key]) ? table[key] : {});
  return names.map((name) => settingAt(file, table, key, name));
}
