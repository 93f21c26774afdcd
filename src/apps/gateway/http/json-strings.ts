/**
 * Replaces parts of the strings in a JSON body, and keeps every other byte. `scanBody` finds
 * secrets in the parsed body, so this file maps each such string back to its place in the JSON
 * text.
 */
import { closingQuote, fromJson } from '#runtime/json.js';
import type { JsonObject } from './json-object.js';

/** Where a string is in a parsed body: in an object under a key, or in an array at an index. */
export interface StringPlace {
  readonly holder: object;
  readonly key: string | number;
}

export interface Replacement {
  /** The start and end of the part to replace, in the parsed string. */
  readonly start: number;
  readonly end: number;
  /** ASCII that needs no escaping in JSON. */
  readonly text: string;
}

export interface StringEdit extends StringPlace {
  /** The whole string, as it was parsed. */
  readonly text: string;
  /** The replacements, in order and without overlaps. */
  readonly replacements: readonly Replacement[];
}

/** An object or array that the search is inside. `key` is undefined until a key has been read. */
interface Level {
  readonly holder: unknown;
  readonly isArray: boolean;
  key: string | number | undefined;
}

const BACKSLASH = 0x5c;
const SHORT_ESCAPE_LENGTH = 2;
const UNICODE_ESCAPE_LENGTH = 6;

/**
 * Returns the body with the replacements. Their offsets count characters of the parsed string, so
 * `skip` converts them to offsets in the JSON text, where an escape is longer.
 */
export function withEditedStrings(body: JsonObject, edits: readonly StringEdit[]): Buffer {
  const byHolder = new Map<unknown, Map<unknown, StringEdit>>();
  for (const edit of edits) {
    byHolder.set(edit.holder, (byHolder.get(edit.holder) ?? new Map()).set(edit.key, edit));
  }
  const json = body.bytes.toString('latin1');
  const parts: string[] = [];
  let copied = 0;
  forEachString(json, body.parsed, ({ holder, key }, from, to) => {
    const edit = byHolder.get(holder)?.get(key);
    // If a key appears twice, its other value is not the string that was parsed.
    if (edit === undefined || fromJson(json.slice(from - 1, to + 1)) !== edit.text) return;
    let at = from;
    let position = 0;
    for (const { start, end, text } of edit.replacements) {
      at = skip(json, at, start - position);
      parts.push(json.slice(copied, at), text);
      at = skip(json, at, end - start);
      copied = at;
      position = end;
    }
  });
  return Buffer.from(parts.join('') + json.slice(copied), 'latin1');
}

/** Walks valid JSON and its parsed form together. `from` and `to` exclude a string's quotes. */
function forEachString(
  json: string,
  parsed: object,
  visit: (level: Level, from: number, to: number) => void,
): void {
  const outer: Level[] = [];
  let level: Level = { holder: [parsed], isArray: true, key: 0 };
  for (let at = 0; at < json.length; at += 1) {
    const character = json[at];
    if (character === '"') {
      const to = closingQuote(json, at + 1);
      if (level.key === undefined) level.key = fromJson(json.slice(at, to + 1)) as string;
      else visit(level, at + 1, to);
      at = to;
    } else if (character === '{' || character === '[') {
      const isArray = character === '[';
      outer.push(level);
      level = {
        holder: Object(level.holder)[level.key ?? ''],
        isArray,
        key: isArray ? 0 : undefined,
      };
    } else if (character === '}' || character === ']') {
      level = outer.pop() as Level;
    } else if (character === ',') {
      level.key = level.isArray ? Number(level.key) + 1 : undefined;
    }
  }
}

/** Returns the position in a JSON string after `count` more characters of its value. */
function skip(json: string, from: number, count: number): number {
  let at = from;
  for (let left = count; left > 0; left -= 1) {
    if (json.charCodeAt(at) !== BACKSLASH) at += 1;
    else at += json[at + 1] === 'u' ? UNICODE_ESCAPE_LENGTH : SHORT_ESCAPE_LENGTH;
  }
  return at;
}
