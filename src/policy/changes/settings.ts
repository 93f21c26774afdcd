/**
 * Flattens any configuration into a list of named settings, so that two versions can be compared
 * for the audit log. Secrets and the private parts of URLs are replaced with fingerprints, so a
 * change to them is noticed but not shown.
 */
import { hash } from 'node:crypto';
import { parse } from 'yaml';
import { isRecord } from '#runtime/json.js';
import { SETTINGS_LIMITS } from './limits.js';

export interface Setting {
  /** Such as `gateway.yaml: providers[openai].url`. */
  readonly name: string;
  /** What may be shown. A list has one line per item. */
  readonly value: string;
  /** A digest of the whole value, if `value` hides some of it. It is never recorded. */
  readonly fingerprint?: string | undefined;
}

const HIDDEN = '(secret)';
const SECRET_NAME = /(password|secret|token|apikey)$/i;
/** YAML reads a header's value as a number if it has only digits. */
const HEADER = /\bheaders\./i;
const URL_IN_TEXT = /\b([a-z][a-z\d+]{1,15}:\/\/)(?:[^\s/?#"]*@)?([^\s/?#"]*)([^\s"]*)/gi;
/**
 * The URL paths that may be shown. Any other path or query can hold a secret, as a webhook's does.
 */
const PLAIN_PATH = /^(\/(v\d+|api|mcp|\*))*\/?$/;
const ITEM_NAMES = ['name', 'id'];

export function secretSetting(name: string, secret: string): Setting {
  return { name, value: HIDDEN, fingerprint: hash('sha256', secret) };
}

export function textSetting(name: string, text: string): Setting {
  const value = text.replace(URL_IN_TEXT, (_url, scheme: string, host: string, rest: string) => {
    return `${scheme}${host}${PLAIN_PATH.test(rest) ? rest : '/…'}`;
  });
  return value === text ? { name, value } : { name, value, fingerprint: hash('sha256', text) };
}

export function yamlSettings(file: string, text: string): Setting[] {
  try {
    return settingsOf(file, parse(text, { stringKeys: true, logLevel: 'error' }));
  } catch {
    // Without its structure, nothing shows which parts are secret.
    return [secretSetting(file, text)];
  }
}

/** One setting for each leaf of `value`. Lists of named items are keyed by those names. */
export function settingsOf(file: string, value: unknown, path = ''): Setting[] {
  const name = path === '' ? file : `${file}: ${path}`;
  if (value === undefined) return [];
  if (Array.isArray(value)) return listSettings(file, value, path);
  if (value === null || isRecord(value)) {
    const entries = Object.entries(value ?? {});
    if (entries.length === 0) return path === '' ? [] : [{ name, value: '(empty)' }];
    return entries.flatMap(([key, one]) => settingsOf(file, one, path ? `${path}.${key}` : key));
  }
  const isSecret = HEADER.test(path) || (typeof value === 'string' && SECRET_NAME.test(path));
  return [(isSecret ? secretSetting : textSetting)(name, String(value))];
}

function listSettings(file: string, items: readonly unknown[], path: string): Setting[] {
  const lines = (values: readonly unknown[]): Setting[] =>
    settingsOf(file, values.join('\n') || null, path);
  if (items.every((item) => typeof item !== 'object')) return lines(items);
  const records = items.filter(isRecord);
  const key = ITEM_NAMES.find((field) => {
    const names = records.map((item) => item[field]).filter((one) => typeof one === 'string');
    return new Set(names).size === items.length;
  });
  if (key === undefined) {
    return items.flatMap((item, at) => settingsOf(file, item, `${path}[${at + 1}]`));
  }
  const details = records.flatMap(({ [key]: name, ...rest }) =>
    Object.keys(rest).length === 0 ? [] : settingsOf(file, rest, `${path}[${name}]`),
  );
  // The list of names shows a new order, which matters for failover and for teams.
  return [...lines(records.map((item) => item[key])), ...details];
}

/** Cuts the settings to `SETTINGS_LIMITS`. A change to whatever is cut off is still noticed. */
export function boundedSettings(settings: readonly Setting[]): Setting[] {
  const kept: Setting[] = [];
  let bytes = 0;
  for (const setting of settings) {
    const name = setting.name.slice(0, SETTINGS_LIMITS.name).toWellFormed();
    const value = setting.value.slice(0, SETTINGS_LIMITS.value).toWellFormed() || '(empty)';
    const isWhole = name === setting.name && value === setting.value;
    const one = isWhole ? setting : { ...secretSetting(name, JSON.stringify(setting)), value };
    bytes += Buffer.byteLength(JSON.stringify(one));
    if (bytes > SETTINGS_LIMITS.bytes || kept.length === SETTINGS_LIMITS.count - 1) {
      const rest = secretSetting('further settings', JSON.stringify(settings.slice(kept.length)));
      return [...kept, { ...rest, value: '(too many to list)' }];
    }
    kept.push(one);
  }
  return kept;
}
