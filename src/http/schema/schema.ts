/**
 * The value types of requests and responses, as superstruct structs. Each leaf keeps its JSON
 * Schema and a description of the expected value in `schema`, which `optional` preserves, so
 * validation, error messages and OpenAPI share one source. Superstruct's own messages are not used:
 * they quote the received value, and throw if it cannot be printed.
 */

import { type object, Struct } from 'superstruct';
import { canonicalUser } from '#policy/request/user-name.js';
import { isRecord } from '#runtime/json.js';
import { instantMs, isInstant, isUtcTime, timeText } from '#runtime/time/instant.js';
import { quickCheck, quickLeaf, quickShape, quickStruct } from './quick-check.js';

/** A JSON Schema (2020-12), as OpenAPI 3.1 uses it. */
export type JsonSchema = { readonly [keyword: string]: unknown };

export interface Leaf {
  readonly json: JsonSchema;
  /** The words that complete "must be …" in an error. */
  readonly expected: string;
}

/** A time: text over HTTP, and a number between threads (see `info.ts`). */
export interface TimeLeaf extends Leaf {
  readonly isTime: true;
}

type Shape = Readonly<Record<string, Struct<unknown, unknown>>>;

export const UNKNOWN_FIELD = 'unknown_field';

function leaf<T>(
  type: string,
  json: JsonSchema,
  expected: string,
  test: (value: unknown) => boolean,
  coercer?: (value: unknown) => unknown,
): Struct<T, Leaf> {
  const schema: Leaf = { json, expected };
  if (coercer === undefined) quickLeaf(schema, test);
  return new Struct<T, Leaf>({
    type,
    schema,
    validator: (value) => test(value) || { message: expected },
    ...(coercer === undefined ? {} : { coercer }),
  });
}

const unknownField = leaf<never>(UNKNOWN_FIELD, {}, 'omitted: unknown field', () => false);

/** An object with exactly these fields. Like Superstruct's `object`, with our error messages. */
export const fields = strictObject as unknown as typeof object;

function strictObject(shape: Shape): Struct<unknown, unknown> {
  quickShape(shape);
  return new Struct<unknown, unknown>({
    type: 'object',
    schema: shape,
    validator: (value) => isRecord(value) || { message: 'an object' },
    coercer: (value) => (isRecord(value) ? { ...value } : value),
    *entries(value) {
      if (!isRecord(value)) return;
      for (const [key, struct] of Object.entries(shape)) {
        const held = Object.hasOwn(value, key) ? value[key] : undefined;
        yield [key, held, struct as unknown as Struct<never>];
      }
      for (const key of Object.keys(value)) {
        if (!Object.hasOwn(shape, key)) yield [key, value[key], unknownField];
      }
    },
  });
}

/** Like Superstruct's `array`, with length bounds and our error messages. */
export function listOf<T, Schema>(
  member: Struct<T, Schema>,
  least: number,
  most: number,
): Struct<T[], Struct<T, Schema>> {
  const list = new Struct<T[], Struct<T, Schema>>({
    type: 'array',
    schema: member,
    validator: (value) =>
      (Array.isArray(value) && value.length >= least && value.length <= most) || {
        message: `a list of ${least} to ${most}`,
      },
    coercer: (value) => (Array.isArray(value) ? value.slice() : value),
    *entries(value) {
      if (!Array.isArray(value)) return;
      for (const [index, held] of value.entries()) {
        yield [index, held, member as unknown as Struct<never>];
      }
    },
  });
  const isMember = quickCheck(member as unknown as Struct<unknown, unknown>);
  quickStruct(
    list as unknown as Struct<unknown, unknown>,
    (value) =>
      Array.isArray(value) &&
      value.length >= least &&
      value.length <= most &&
      value.every((one) => isMember(one)),
  );
  return list;
}

/**
 * A value that is documented as the given struct, but accepts anything. It suits list items that
 * are validated individually, so that one invalid item does not reject the rest.
 */
export function asGiven<Schema>({
  type,
  schema,
}: {
  readonly type: string;
  readonly schema: Schema;
}): Struct<unknown, Schema> {
  const struct = new Struct<unknown, Schema>({ type, schema, validator: () => true });
  quickStruct(struct as unknown as Struct<unknown, unknown>, () => true);
  return struct;
}

/** The longest name, in Unicode code points. */
export const NAME_LENGTH_MAX = 256;
/** Control characters include Unicode line separators, because exports have one record per line. */
const CONTROL = /[\p{Cc}\p{Zl}\p{Zp}]/u;

function isName(value: unknown): boolean {
  if (typeof value !== 'string' || value.length === 0) return false;
  // A code point is at most two UTF-16 code units, so long strings need no scan.
  if (value.length > 2 * NAME_LENGTH_MAX || !value.isWellFormed() || CONTROL.test(value)) {
    return false;
  }
  return value.length <= NAME_LENGTH_MAX || [...value].length <= NAME_LENGTH_MAX;
}

const NAME_EXPECTED = `text of 1 to ${NAME_LENGTH_MAX} characters without control characters`;
const NAME_JSON: JsonSchema = { type: 'string', minLength: 1, maxLength: NAME_LENGTH_MAX };

export function name(description: string): Struct<string, Leaf> {
  return leaf('name', { ...NAME_JSON, description }, NAME_EXPECTED, isName);
}

export function nameWithText(description: string): Struct<string, Leaf> {
  const isNameWithText = (value: unknown): boolean => isName(value) && /\S/.test(value as string);
  const json = { ...NAME_JSON, pattern: '\\S', description };
  return leaf('name', json, `${NAME_EXPECTED}, not only whitespace`, isNameWithText);
}

/** A user's name; validation makes it canonical, so that handlers never see another form. */
export function userName(): Struct<string, Leaf> {
  return leaf(
    'user',
    {
      ...NAME_JSON,
      description: 'A user name. It is normalized: trimmed, NFC, lowercase.',
    },
    NAME_EXPECTED,
    isName,
    (value) => (typeof value === 'string' ? canonicalUser(value) : value),
  );
}

/** A boolean, for bodies only: a query's text is not converted to one. */
export function yesOrNo(description: string): Struct<boolean, Leaf> {
  const json = { type: 'boolean', description };
  return leaf('boolean', json, 'true or false', (value) => typeof value === 'boolean');
}

export function jsonObject(description: string): Struct<Record<string, unknown>, Leaf> {
  return leaf('JSON object', { type: 'object', description }, 'an object', isRecord);
}

/** An integer in a range, with an optional default. In a query, it is written in decimal digits. */
export function integerBetween(
  minimum: number,
  maximum: number,
  description: string,
  standard?: number,
): Struct<number, Leaf> {
  return leaf(
    'integer',
    {
      type: 'integer',
      minimum,
      maximum,
      ...(standard === undefined ? {} : { default: standard }),
      description,
    },
    `an integer from ${minimum} to ${maximum}`,
    (value) => Number.isInteger(value) && Number(value) >= minimum && Number(value) <= maximum,
  );
}

export function count(description: string): Struct<number, Leaf> {
  return integerBetween(0, Number.MAX_SAFE_INTEGER, description);
}

export function integerOrNull(minimum: number, description: string): Struct<number | null, Leaf> {
  return leaf(
    'integer or null',
    { type: ['integer', 'null'], minimum, description },
    `an integer of at least ${minimum}, or null`,
    (value) => value === null || (Number.isSafeInteger(value) && Number(value) >= minimum),
  );
}

export function share(description: string): Struct<number, Leaf> {
  return leaf(
    'share',
    { type: 'number', minimum: 0, maximum: 1, description },
    'a number from 0 to 1',
    (value) => typeof value === 'number' && value >= 0 && value <= 1,
  );
}

export function finiteNumber(description: string): Struct<number, Leaf> {
  return leaf('number', { type: 'number', description }, 'a number', Number.isFinite);
}

/** Parses up to 15 decimal digits, for `integerBetween` in a query; anything else stays text. */
export function integerFromText(text: string): number | string {
  return /^-?\d{1,15}$/.test(text) ? Number(text) : text;
}

/** Text that matches a pattern, which `expected` describes in words. */
export function textLike(
  pattern: RegExp,
  expected: string,
  description: string,
): Struct<string, Leaf> {
  return leaf(
    'text',
    { type: 'string', pattern: pattern.source, description },
    expected,
    (value) => typeof value === 'string' && pattern.test(value),
  );
}

export function word<const Word extends string>(
  words: readonly Word[],
  description: string,
): Struct<Word, Leaf> {
  return leaf(
    'word',
    { type: 'string', enum: words, description },
    `one of ${words.join(', ')}`,
    (value) => words.includes(value as Word),
  );
}

/** Exactly `bytes` bytes in base64url without padding, in their one canonical spelling. */
export function base64urlBytes(bytes: number, description: string): Struct<string, Leaf> {
  const length = Math.ceil((bytes * 4) / 3);
  return leaf(
    'base64url',
    { type: 'string', pattern: `^[0-9A-Za-z_-]{${length}}$`, description },
    `${bytes} bytes in base64url`,
    (value) =>
      typeof value === 'string' &&
      value.length === length &&
      Buffer.from(value, 'base64url').toString('base64url') === value,
  );
}

/** Any well-formed string of 1 to `lengthMax` UTF-16 code units, for secrets and cursors. */
export function opaque(lengthMax: number, description: string): Struct<string, Leaf> {
  return leaf(
    'opaque',
    { type: 'string', minLength: 1, maxLength: lengthMax, description },
    `text of 1 to ${lengthMax} characters`,
    (value) =>
      typeof value === 'string' &&
      value.length > 0 &&
      value.length <= lengthMax &&
      value.isWellFormed(),
  );
}

function timeLeaf(
  type: string,
  description: string,
  expected: string,
  test: (text: string) => boolean,
): Struct<string, TimeLeaf> {
  const json = { type: 'string', format: 'date-time', description };
  const schema: TimeLeaf = { json, expected, isTime: true };
  const isOne = (value: unknown): boolean => typeof value === 'string' && test(value);
  quickLeaf(schema, isOne);
  const validator = (value: unknown): true | { message: string } =>
    isOne(value) || { message: expected };
  return new Struct<string, TimeLeaf>({ type, schema, validator });
}

/** RFC 3339 in UTC with milliseconds. */
export function time(description: string): Struct<string, TimeLeaf> {
  return timeLeaf('time', description, 'a time such as 2026-01-31T12:00:00.000Z', isUtcTime);
}

/** A time as callers may write it: RFC 3339 with any offset. */
export function instant(description: string): Struct<string, TimeLeaf> {
  return timeLeaf(
    'instant',
    description,
    'a time such as 2026-01-31T12:00:00Z or 2026-01-31T13:00:00.5+01:00',
    isInstant,
  );
}

export { instantMs, timeText };
