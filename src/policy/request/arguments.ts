/**
 * The arguments of a tool call. Policies see only what the schema declares in `context.arguments`,
 * so that one schema serves tools with any other parameters.
 */
import { canonicalJson, type Json, type JsonObject } from '#audit/format/canonical-json.js';
import { DEPTH_MAX } from '#audit/format/format.js';
import { CodedError } from '#runtime/failure.js';
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';
import { type Misfit, type PolicyRequest, VALUES_MAX } from './request.js';
import { formOf } from './request-errors.js';

/** The largest arguments, as canonical JSON. Agents pass whole files as arguments. */
export const ARGUMENTS_BYTES_MAX = 1024 * 1024;
/** The deepest nesting. In an audit event, the arguments are already two levels down. */
const ARGUMENTS_DEPTH_MAX = DEPTH_MAX - 2;

/**
 * Returns the arguments if they are within the limits. Throws `evidence_too_large`, or
 * `evidence_invalid` if there is no canonical form.
 */
export function checkedArguments(sent: JsonObject): JsonObject {
  if (Buffer.byteLength(canonicalJson(sent, ARGUMENTS_DEPTH_MAX)) <= ARGUMENTS_BYTES_MAX)
    return sent;
  const message = `arguments are larger than ${ARGUMENTS_BYTES_MAX} bytes`;
  throw new CodedError('evidence_too_large', message);
}

/** A context's `arguments` record without aliases; undefined if it declares no such record. */
export function declaredArguments(types: SchemaTypes, context: SchemaType): SchemaType | undefined {
  const record = types.resolve(context).attributes?.['arguments'];
  return record !== undefined && types.is(record, 'Record') ? types.expanded(record) : undefined;
}

/** The request with the caller's `context.arguments` replaced, or removed if undeclared. */
export function withArguments(
  request: PolicyRequest,
  all: JsonObject,
  declared: SchemaType | undefined,
): PolicyRequest {
  const { arguments: _sent, ...context } = request.context ?? {};
  if (declared === undefined) return { ...request, context };
  const reader = new ArgumentReader();
  const seen = { ...context, arguments: reader.members(all, declared, []) };
  const { misfits } = reader;
  return { ...request, context: seen, ...(misfits.length > 0 && { misfits }) };
}

/**
 * Copies values by their declared types. A misfit, a value that lacks its declared type, is left
 * out and noted.
 */
class ArgumentReader {
  readonly misfits: Misfit[] = [];
  private valuesLeft = VALUES_MAX;

  members(record: JsonObject, type: SchemaType, path: readonly string[]): JsonObject {
    const entries = Object.entries(type.attributes ?? {}).flatMap(([name, declared]) => {
      const sent = Object.hasOwn(record, name) ? (record[name] ?? null) : null;
      const value = sent === null ? undefined : this.value(sent, declared, [...path, name]);
      return value === undefined ? [] : [[name, value] as const];
    });
    return Object.fromEntries(entries);
  }

  private value(sent: Json, type: SchemaType, path: readonly string[]): Json | undefined {
    const value = type.type === 'decimal' && typeof sent === 'number' ? decimalText(sent) : sent;
    const form = formOf(type);
    // Cedar reads an object as an extension function call, so the caller could invoke any function.
    const isCall =
      typeof value === 'object' && !['Record', 'Set', 'Entity'].includes(type.type ?? '');
    if (isCall || form?.isOf(value) !== true) return this.misfit(path, form?.as ?? 'a known type');
    if (type.type === 'Set') return this.set(value as readonly Json[], type.element ?? {}, path);
    if (type.type === 'Entity') return entityOf(value as JsonObject);
    if (type.type !== 'Record') return value;
    const members = this.members(value as JsonObject, type, path);
    const [missing] =
      Object.entries(type.attributes ?? {}).find(
        ([name, { required }]) => required !== false && !Object.hasOwn(members, name),
      ) ?? [];
    return missing === undefined ? members : this.misfit(path, `an object with ${missing}`);
  }

  /**
   * Copies a list, all or nothing: a partial list could satisfy a permit that the whole list does
   * not.
   */
  private set(items: readonly Json[], type: SchemaType, path: readonly string[]): Json | undefined {
    if (items.length > this.valuesLeft) {
      return this.misfit(path, `shorter: policies see at most ${VALUES_MAX} list items per call`);
    }
    this.valuesLeft -= items.length;
    const before = this.misfits.length;
    const values = items.map((item) => this.value(item, type, path) ?? null);
    const [first] = this.misfits.splice(before);
    if (first === undefined) return values;
    const item = ['each item', ...first.path.slice(path.length)].join('’s ');
    return this.misfit(path, `a list in which ${item} is ${first.expected}`);
  }

  private misfit(path: readonly string[], expected: string): undefined {
    this.misfits.push({ path, expected });
    return undefined;
  }
}

/**
 * Writes a number as a Cedar decimal. Cedar has no floating-point numbers. One with more than four
 * places stays invalid.
 */
function decimalText(number: number): string {
  return Number.isInteger(number) ? `${number}.0` : String(number);
}

function entityOf(reference: JsonObject): JsonObject {
  const { type = null, id = null } = (reference['__entity'] ?? reference) as JsonObject;
  return { type, id };
}
