/**
 * Reads a response through its route's schema, tolerating older and newer servers. Only the
 * structure is checked: required fields are present, and values have the right JSON type. Unknown
 * fields, unknown enum values and values beyond this version's bounds are accepted.
 */
import { isRecord } from '#runtime/json.js';
import { ApiError } from './api-error.js';

/** The part of a superstruct struct that is needed here. */
export interface ResponseSchema {
  readonly TYPE: unknown;
  readonly type: string;
  readonly schema: unknown;
  is(value: unknown): boolean;
}

/** A schema's type as any server version may send it: every enum is just a string. */
export type Received<Schema extends ResponseSchema> = Widened<Schema['TYPE']>;

export type Widened<T> = T extends string
  ? string
  : T extends object
    ? { readonly [Key in keyof T]: Widened<T[Key]> }
    : T;

/**
 * Returns `value` itself, so that `--json` prints what the server sent. Throws an `ApiError` that
 * names the first field that does not fit.
 */
export function readAs<Schema extends ResponseSchema>(
  schema: Schema,
  value: unknown,
): Received<Schema> {
  check(schema, value, '');
  return value as Received<Schema>;
}

export function unexpectedResponse(pointer: string): ApiError {
  const where = pointer === '' ? '' : ` at ${pointer}`;
  return new ApiError(`unexpected response format${where}: is the server a compatible version?`);
}

function check(struct: ResponseSchema, value: unknown, pointer: string): void {
  if (!hasType(struct, value)) throw unexpectedResponse(pointer);
  if (struct.type === 'array' && Array.isArray(value)) {
    for (const [index, item] of value.entries()) {
      check(struct.schema as ResponseSchema, item, `${pointer}/${index}`);
    }
  } else if (struct.type === 'object' && isRecord(value)) {
    for (const [name, field] of Object.entries(struct.schema as Record<string, ResponseSchema>)) {
      check(field, value[name], `${pointer}/${name}`);
    }
  }
}

function hasType(struct: ResponseSchema, value: unknown): boolean {
  if (value === undefined || value === null) return struct.is(value);
  if (struct.type === 'array') return Array.isArray(value);
  if (struct.type === 'object') return isRecord(value);
  if (struct.type === 'enums') return typeof value === 'string';
  // The leaves of `http/schema/schema.ts` carry their JSON Schema.
  const leaf = struct.schema as { readonly json?: { readonly type?: unknown } } | null;
  const types = [leaf?.json?.type].flat();
  if (types.includes('string')) return typeof value === 'string';
  if (types.includes('integer') || types.includes('number')) return typeof value === 'number';
  return struct.is(value);
}
