/**
 * The writer's canonical JSON (RFC 8785, JCS). It serializes and validates in one pass, because
 * every event passes through here when it is created and when it is appended. `canonicalize`, a
 * library by an author of the RFC, takes more than twice as long and needs extra validation,
 * because it silently omits some values. The tests compare both with the verifier's implementation.
 */
import { CodedError } from '#runtime/failure.js';
import { DEPTH_MAX } from './format.js';

/** Numbers are finite doubles, and strings have no lone surrogates. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;

export interface JsonObject {
  readonly [name: string]: Json;
}

/**
 * Throws `evidence_invalid` for a value that RFC 8785 §3.2 cannot represent (undefined, NaN, a lone
 * surrogate, an object with `toJSON`), or that nests deeper than `depthMax`.
 */
export function canonicalJson(value: Json, depthMax = DEPTH_MAX): string {
  return textOf(value, depthMax);
}

function textOf(value: unknown, depthMax: number): string {
  if (typeof value === 'string') return quoted(value);
  // RFC 8785 §3.2.2.3 uses ECMAScript's number format, in which −0 is 0.
  if (typeof value === 'number' && Number.isFinite(value)) return String(value);
  if (value === null || typeof value === 'boolean') return String(value);
  if (typeof value === 'number') throw invalid('it contains a non-finite number');
  if (typeof value !== 'object') throw invalid('it contains a value that is not JSON');
  if (depthMax === 0) throw invalid(`it is nested more than ${DEPTH_MAX} levels deep`);
  return Array.isArray(value) ? textOfArray(value, depthMax) : textOfObject(value, depthMax);
}

function textOfArray(items: readonly unknown[], depthMax: number): string {
  let text = '';
  // Unlike `map` this visits holes, which are not JSON.
  for (const item of items) text += `${text === '' ? '' : ','}${textOf(item, depthMax - 1)}`;
  return `[${text}]`;
}

function textOfObject(value: object, depthMax: number): string {
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype !== Object.prototype && prototype !== null) {
    throw invalid('it contains a non-plain object');
  }
  const members = value as Readonly<Record<string, unknown>>;
  let text = '';
  for (const name of inOrder(Object.keys(members))) {
    const member = members[name];
    if (name === 'toJSON' && typeof member === 'function') throw invalid('it has a toJSON method');
    text += `${text === '' ? '' : ','}${quoted(name)}:${textOf(member, depthMax - 1)}`;
  }
  return `{${text}}`;
}

/** For so few keys, an insertion sort takes less time than `sort` needs to start. */
const INSERTED_MAX = 16;

/** Sorts by UTF-16 code units (RFC 8785 §3.2.3). */
function inOrder(names: string[]): string[] {
  if (names.length > INSERTED_MAX) return names.sort();
  for (let at = 1; at < names.length; at += 1) {
    const name = names[at] as string;
    let to = at;
    for (; to > 0 && name < (names[to - 1] as string); to -= 1) names[to] = names[to - 1] as string;
    names[to] = name;
  }
  return names;
}

/** For longer strings, `JSON.stringify` is faster than a scan. */
const SCANNED_MAX = 64;

/** Most strings are short and need no escaping, and a scan is faster than `JSON.stringify`. */
function quoted(text: string): string {
  let plain = text.length <= SCANNED_MAX;
  for (let at = 0; plain && at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    plain = code >= 0x20 && code < 0x7f && code !== 0x22 && code !== 0x5c;
  }
  if (plain) return `"${text}"`;
  if (!text.isWellFormed()) throw invalid('it contains a string that is not valid Unicode');
  return JSON.stringify(text);
}

function invalid(why: string): CodedError {
  return new CodedError('evidence_invalid', `the event cannot be recorded: ${why}`);
}
