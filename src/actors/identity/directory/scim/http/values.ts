/**
 * Normalizes received values: SCIM clients send strings for booleans and lists for single values.
 */
import { isRecord } from '../../../../../runtime/is-record.js';
import { refused } from '../../../../../runtime/problem.js';
import { type Attribute, attributeOf } from '../attributes.js';
import { scimProblems } from '../problems.js';

/** Any JSON object. */
export type Received = Readonly<Record<string, unknown>>;

/** Far above any list of addresses or telephones. */
const MANY_MAX = 100;

/** Throws for a list with more members than anybody has. */
export function requireShortList(name: string, all: readonly unknown[]): void {
  if (all.length > MANY_MAX) throw valueInvalid(name, `a list of at most ${MANY_MAX}`);
}

/** Refuses a value, and says of which attribute. */
export function valueInvalid(name: string, expected: string): Error {
  return refused(scimProblems.directory_value_invalid, `${name} must be ${expected}.`);
}

/** The value as it is kept; undefined: there is none, as for null and empty text. */
export function keptValue(attribute: Attribute, value: unknown): unknown {
  if (attribute.isMany !== true) return keptOne(attribute, onlyOne(value));
  if (value === null || value === undefined) return undefined;
  const all = Array.isArray(value) ? value : [value];
  requireShortList(attribute.name, all);
  const kept = all.map((one) => keptOne(attribute, one)).filter((one) => one !== undefined);
  return kept.length === 0 ? undefined : kept;
}

function keptOne(attribute: Attribute, value: unknown): unknown {
  if (value === null || value === undefined || value === '') return undefined;
  const { name, type } = attribute;
  if (type === 'boolean') return flag(name, value);
  if (type === 'string') return text(name, value);
  if (isRecord(value)) return keptParts(attribute, value);
  // A reference may come as the id alone.
  const part = attributeOf(attribute.parts ?? [], 'value');
  if (part === undefined || typeof value !== 'string') throw valueInvalid(name, 'an object');
  return { value };
}

function keptParts({ name, parts = [] }: Attribute, value: Received): unknown {
  const kept: Record<string, unknown> = {};
  for (const [key, one] of Object.entries(value)) {
    const part = attributeOf(parts, key);
    const known = part && keptOne({ ...part, name: `${name}.${part.name}` }, one);
    if (part !== undefined && known !== undefined) kept[part.name] = known;
  }
  return Object.keys(kept).length === 0 ? undefined : kept;
}

/** A single value may come as a list of one, or as an object that has it. */
export function onlyOne(value: unknown): unknown {
  const one: unknown = Array.isArray(value) && value.length === 1 ? value[0] : value;
  return one;
}

/** `"True"` as well: Entra writes it so. */
export function flag(name: string, value: unknown): boolean {
  const one = bare(value);
  if (typeof one === 'boolean') return one;
  const word = typeof one === 'string' ? one.trim().toLowerCase() : '';
  if (word === 'true' || word === 'false') return word === 'true';
  throw valueInvalid(name, 'true or false');
}

/** Numbers are written as they stand. */
export function text(name: string, value: unknown): string {
  const one = bare(value);
  if (typeof one === 'string' && one.isWellFormed()) return one;
  if (typeof one === 'number' || typeof one === 'boolean') return String(one);
  throw valueInvalid(name, 'text');
}

function bare(value: unknown): unknown {
  const one = onlyOne(value);
  return isRecord(one) && Object.hasOwn(one, 'value') ? one['value'] : one;
}
