/**
 * Normalizes received values: SCIM clients send strings for booleans and lists for single values.
 */
import { isRecord } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { type Attribute, attributeOf } from '../attributes.js';
import { scimProblems } from '../problems.js';

export type Received = Readonly<Record<string, unknown>>;

/** The most values of a multi-valued attribute: far more than any real list of addresses. */
const MANY_MAX = 100;

export function requireShortList(name: string, all: readonly unknown[]): void {
  if (all.length > MANY_MAX) throw valueInvalid(name, `a list of at most ${MANY_MAX}`);
}

export function valueInvalid(name: string, expected: string): Error {
  return problemError(scimProblems.directory_value_invalid, `${name} must be ${expected}.`);
}

/**
 * Normalizes a value for storage. Returns undefined for null, an empty string, or a list or object
 * in which nothing is left to store. Throws `directory_value_invalid` for a value of the wrong
 * type. That includes `[]` for a single-valued attribute, which takes only a list of one.
 */
export function storedValue(attribute: Attribute, value: unknown): unknown {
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
  // A reference may be sent as a bare ID.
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

export function onlyOne(value: unknown): unknown {
  return Array.isArray(value) && value.length === 1 ? value[0] : value;
}

/** Parses a boolean. It also accepts strings, because Entra sends `"True"`. */
export function flag(name: string, value: unknown): boolean {
  const one = bare(value);
  if (typeof one === 'boolean') return one;
  const word = typeof one === 'string' ? one.trim().toLowerCase() : '';
  if (word === 'true' || word === 'false') return word === 'true';
  throw valueInvalid(name, 'true or false');
}

export function text(name: string, value: unknown): string {
  const one = bare(value);
  if (typeof one === 'string' && one.isWellFormed()) return one;
  if (typeof one === 'number' || typeof one === 'boolean') return String(one);
  throw valueInvalid(name, 'text');
}

/** Unwraps a value that was sent as a list of one, or as `{ value }`. */
function bare(value: unknown): unknown {
  const one = onlyOne(value);
  return isRecord(one) && Object.hasOwn(one, 'value') ? one['value'] : one;
}
