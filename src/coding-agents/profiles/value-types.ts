/**
 * The types of the values in a profile, the coding agent settings that Halos distributes. They are
 * plain functions, because `halod` validates with them on each start of a client, and must not load
 * a library for that.
 */
import { isRecord } from '#runtime/json.js';

export interface ValueType {
  /** Completes "must be". */
  readonly expected: string;
  /** Set for a list. */
  readonly item?: ValueType;
  test(value: unknown): boolean;
}

/** Far more than a rule, a path or a command needs. */
const LINE_LENGTH_MAX = 2_000;
/** Clients print these values, so none may control a terminal. */
const UNPRINTABLE = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}]/u;

/** One line of text. */
export function lineLike(pattern: RegExp, expected: string): ValueType {
  const test = (value: unknown): boolean =>
    typeof value === 'string' &&
    value.length <= LINE_LENGTH_MAX &&
    !UNPRINTABLE.test(value) &&
    pattern.test(value);
  return { expected, test };
}

export const LINE = lineLike(/\S/, 'one line of text');

export const TEXT: ValueType = {
  expected: 'text',
  test: (value) => typeof value === 'string' && !UNPRINTABLE.test(value.replace(/[\n\t]/g, '')),
};

export const FLAG: ValueType = {
  expected: 'true or false',
  test: (value) => typeof value === 'boolean',
};

export const COUNT: ValueType = {
  expected: 'a whole number from 1',
  test: (value) => Number.isSafeInteger(value) && Number(value) > 0,
};

export const WEB_ADDRESS: ValueType = {
  expected: 'an HTTP or HTTPS URL',
  test: (value) => lineLike(/^https?:\/\/\S+$/, '').test(value) && URL.canParse(String(value)),
};

export function oneOf(...words: readonly string[]): ValueType {
  const test = (value: unknown): boolean => words.some((word) => word === value);
  return { expected: words.join(' or '), test };
}

export function listOf(item: ValueType, lengthMin = 0): ValueType {
  const list = lengthMin > 0 ? 'a list that is not empty' : 'a list';
  return {
    expected: `${list}, with each item ${item.expected}`,
    item,
    test: (value) => Array.isArray(value) && value.length >= lengthMin && value.every(item.test),
  };
}

type Fields = Readonly<Record<string, ValueType>>;

/** A map with these keys, and no others. */
export function mapOf(required: Fields, optional: Fields = {}): ValueType {
  const all = new Map(Object.entries({ ...required, ...optional }));
  const names = [...all].map(
    ([name, { expected }]) => `${name}${name in required ? '' : '?'}: ${expected}`,
  );
  const test = (value: unknown): boolean =>
    isRecord(value) &&
    Object.keys(required).every((name) => Object.hasOwn(value, name)) &&
    Object.entries(value).every(([name, one]) => all.get(name)?.test(one));
  return { expected: `{${names.join(', ')}}`, test };
}

export function either(first: ValueType, ...others: readonly ValueType[]): ValueType {
  const all = [first, ...others];
  return {
    expected: all.map(({ expected }) => expected).join(' or '),
    test: (value) => all.some((type) => type.test(value)),
  };
}
