/** Validates input against a struct. Errors name the field, never the received value. */
import { type Failure, type Struct, validate } from 'superstruct';
import { UNKNOWN_FIELD_CODE } from '#client/api/unknown-fields.js';
import { type FieldError, HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { quickCheck } from './quick-check.js';
import { integerFromText, type Leaf, UNKNOWN_FIELD } from './schema.js';

const ERRORS_MAX = 8;
/**
 * An unknown field's name is repeated only if it is too short and plain to be a misplaced token.
 */
const HARMLESS_NAME = /^[A-Za-z][A-Za-z0-9_-]{0,30}$/;

/** Returns the canonical value, or throws `validation_failed` (422). */
export function validated<T>(
  place: FieldError['in'],
  value: unknown,
  struct: Struct<T, never> | Struct<T, unknown>,
): T {
  if (quickCheck(struct as Struct<unknown, unknown>)(value)) return value as T;
  const [error, valid] = validate(value, struct as Struct<T, unknown>, { coerce: true });
  if (error === undefined) return valid as T;
  const errors: FieldError[] = [];
  for (const failure of error.failures()) {
    if (errors.length === ERRORS_MAX) break;
    errors.push(fieldError(place, failure));
  }
  throw new HttpProblem(httpProblems.validation_failed, { detail: summary(errors), errors });
}

/** Describes what is wrong with a part of a body that is skipped rather than rejected. */
export function firstFault(value: unknown, struct: Struct<unknown, unknown>): string | undefined {
  const [failure] = validate(value, struct)[0]?.failures() ?? [];
  if (failure === undefined) return undefined;
  const { pointer, detail } = fieldError('body', failure);
  return `${pointer || 'It'} ${detail}.`;
}

/**
 * Builds a validation error for a rule that a struct cannot express, such as a dependency between
 * fields.
 */
export function fieldProblem(
  place: FieldError['in'],
  pointer: string,
  detail: string,
): HttpProblem {
  const errors = [{ in: place, pointer, detail }];
  return new HttpProblem(httpProblems.validation_failed, { detail: summary(errors), errors });
}

/** Converts the query values of integer fields to numbers, so that one struct can validate them. */
export function queryValues(
  text: ReadonlyMap<string, string>,
  struct: Struct<unknown, unknown>,
  ignoresUnknown = false,
): Record<string, unknown> {
  const shape = struct.schema as Readonly<Record<string, Struct<unknown, Leaf>>>;
  const values: Record<string, unknown> = Object.create(null) as Record<string, unknown>;
  for (const [key, value] of text) {
    if (ignoresUnknown && !Object.hasOwn(shape, key)) continue;
    const isInteger = Object.hasOwn(shape, key) && shape[key]?.schema.json['type'] === 'integer';
    values[key] = isInteger ? integerFromText(value) : value;
  }
  return values;
}

function fieldError(place: FieldError['in'], failure: Failure): FieldError {
  const path = failure.path as readonly (string | number)[];
  const unknown = failure.type === UNKNOWN_FIELD;
  const known = unknown ? path.slice(0, -1) : path;
  const last = String(path.at(-1));
  const missing = failure.value === undefined && path.length > 0;
  const isUnnamed = unknown && !HARMLESS_NAME.test(last);
  const rule = isUnnamed ? 'has an unknown field' : `must be ${failure.message}`;
  return {
    in: place,
    pointer: [...known, ...(unknown && !isUnnamed ? [last] : [])]
      .map((part) => `/${String(part).replaceAll('~', '~0').replaceAll('/', '~1')}`)
      .join(''),
    detail: missing ? `is missing; ${rule}` : rule,
    ...(unknown && { code: UNKNOWN_FIELD_CODE }),
  };
}

function summary(errors: readonly FieldError[]): string {
  const first = errors[0];
  if (first === undefined) return 'The request is invalid.';
  const where = first.pointer === '' ? `The ${first.in}` : `${first.in} ${first.pointer}`;
  return `${where} ${first.detail}.`;
}
