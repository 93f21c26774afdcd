/**
 * Splits a profile's nested settings for one agent into validated entries, one per key, and joins
 * entries into settings again. A profile is the set of agent settings that Halos distributes to a
 * user's devices from `profiles.yaml`. For example, `{sandbox: {enabled: true}}` is one entry with
 * the path `sandbox.enabled`, and the rule for that key.
 */
import { isRecord } from '#runtime/json.js';
import type { ProfileAgent } from '../names.js';
import { PROFILE_PARTS } from '../registry/profile.js';
import type { KeyRule } from './key-rule.js';

export type Settings = Readonly<Record<string, unknown>>;
export type Path = readonly string[];

export interface Entry {
  readonly path: Path;
  readonly value: unknown;
  readonly rule: KeyRule;
}

/** Why a key does not apply. */
export interface Problem {
  readonly path: Path;
  readonly message: string;
}

/** Keys come from a server or a file, and are quoted in reports. */
const KEY_LENGTH_MAX = 100;

/** Returns the rule for a key, or undefined if a profile cannot set it. */
export function ruleAt(client: ProfileAgent, path: Path): KeyRule | undefined {
  const rules = PROFILE_PARTS[client].keys;
  const name = path.at(-1) ?? '';
  const ofMap = [...path.slice(0, -1), '*'].join('.');
  const key = path.join('.');
  if (!name.includes('.') && Object.hasOwn(rules, key)) return rules[key];
  return Object.hasOwn(rules, ofMap) ? rules[ofMap] : undefined;
}

/** Whether the path leads to a map that contains known keys, such as `sandbox.network`. */
export function isSection(client: ProfileAgent, path: Path): boolean {
  const prefix = `${path.join('.')}.`;
  const isPlain = !path.at(-1)?.includes('.');
  return isPlain && Object.keys(PROFILE_PARTS[client].keys).some((key) => key.startsWith(prefix));
}

/** Checks every key at every depth. A key with a problem yields no entry. */
export function entriesOf(
  client: ProfileAgent,
  settings: unknown,
): { readonly entries: Entry[]; readonly problems: Problem[] } {
  const entries: Entry[] = [];
  const problems: Problem[] = [];
  const visit = (path: Path, value: unknown): void => {
    const rule = path.length === 0 ? undefined : ruleAt(client, path);
    if (rule !== undefined) {
      const message = faultOf(rule, path, value);
      if (message === undefined) entries.push({ path, value, rule });
      else problems.push({ path, message });
    } else if (path.length > 0 && !isSection(client, path)) {
      problems.push({ path, message: 'is not a key that a profile can set' });
    } else if (isRecord(value)) {
      for (const [name, inner] of Object.entries(value)) visit([...path, name], inner);
    } else problems.push({ path, message: 'must be a map' });
  };
  visit([], settings ?? {});
  return { entries, problems };
}

function faultOf({ type, names }: KeyRule, path: Path, value: unknown): string | undefined {
  if (names?.test(path.at(-1) ?? '') === false) return 'is not a name that a profile can set';
  if (type.test(value)) return undefined;
  const { item } = type;
  const at = item && Array.isArray(value) ? value.findIndex((one) => !item.test(one)) : -1;
  return at < 0 ? `must be ${type.expected}` : `item ${at + 1} must be ${item?.expected}`;
}

/** Returns a copy of `base` with the entries set. */
export function settingsOf(
  entries: readonly Pick<Entry, 'path' | 'value'>[],
  base: Settings = {},
): Settings {
  const withValue = (table: unknown, [name, ...rest]: Path, value: unknown): unknown => {
    if (name === undefined) return value;
    const own = isRecord(table) ? table : {};
    return { ...own, [name]: withValue(valueIn(own, [name]), rest, value) };
  };
  return entries.reduce((all, { path, value }) => withValue(all, path, value) as Settings, base);
}

export function valueIn(settings: Settings, path: Path): unknown {
  return path.reduce<unknown>(
    (value, name) => (isRecord(value) && Object.hasOwn(value, name) ? value[name] : undefined),
    settings,
  );
}

export function problemText(client: ProfileAgent, { path, message }: Problem): string {
  return `${[client, ...path].join('.').slice(0, KEY_LENGTH_MAX)} ${message}`;
}

/** Whether a list of dotted keys has this key, or a section that contains it. */
export function listsKey(keys: unknown, path: Path): boolean {
  return (
    Array.isArray(keys) && path.some((_, at) => keys.includes(path.slice(0, at + 1).join('.')))
  );
}
