/** Writes values as YAML text. */
import { isRecord } from '../json.js';

/** A string that needs no quotes. */
const PLAIN = /^[A-Za-z$][\w@.*/+-]*$/;
/** Words that YAML reads as other types, including in version 1.1, which other tools use. */
const KEYWORD = /^(?:true|false|null|yes|no|on|off|y|n)$/i;

/** Whether a value is a list of maps, which is written with a line for each. */
export function isTable(value: unknown): value is object[] {
  return Array.isArray(value) && isRecord(value[0]);
}

/** Writes a value on one line. Strings are quoted as in JSON, which is valid YAML for any text. */
export function flowText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flowText).join(', ')}]`;
  if (isRecord(value)) return `{${pairTexts(value).join(', ')}}`;
  const isPlain = typeof value === 'string' && PLAIN.test(value) && !KEYWORD.test(value);
  return isPlain ? value : JSON.stringify(value);
}

export function pairTexts(map: object): string[] {
  return Object.entries(map).map(([key, value]) => `${flowText(key)}: ${flowText(value)}`);
}
