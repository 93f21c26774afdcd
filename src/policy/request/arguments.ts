/**
 * The arguments of a tool call. Policies see only the scalars that the schema declares in
 * `context.arguments`, so that one schema serves tools with any other parameters.
 */
import { canonicalJson, type Json, type JsonObject } from '../../audit-format/canonical-json.js';
import { DEPTH_MAX } from '../../audit-format/format.js';
import { CodedError } from '../../runtime/failure.js';
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';
import { type PolicyRequest, requireExactInteger } from './request.js';

/** As canonical JSON. Half of an audit event, which leaves room for the rest of the request. */
export const ARGUMENTS_BYTES_MAX = 128 * 1024;
/** In an audit event they are two levels down. */
const ARGUMENTS_DEPTH_MAX = DEPTH_MAX - 2;
const SCALARS = ['String', 'Long', 'Bool', 'Boolean'];

/** Throws `evidence_too_large`, or `evidence_invalid` if there is no exact canonical form. */
export function checkedArguments(sent: JsonObject): JsonObject {
  if (Buffer.byteLength(canonicalJson(sent, ARGUMENTS_DEPTH_MAX)) > ARGUMENTS_BYTES_MAX) {
    const message = `arguments are larger than ${ARGUMENTS_BYTES_MAX} bytes`;
    throw new CodedError('evidence_too_large', message);
  }
  requireExactIntegers(sent);
  return sent;
}

/** Two integers that round to the same number would share an approval. */
function requireExactIntegers(value: Json): void {
  if (typeof value !== 'object' || value === null) requireExactInteger(value);
  else for (const member of Object.values(value)) requireExactIntegers(member);
}

/** The scalars of a context's `arguments` record; undefined if it declares no such record. */
export function declaredArguments(
  types: SchemaTypes,
  context: SchemaType,
): readonly string[] | undefined {
  const record = types.behind(context).attributes?.['arguments'];
  if (record === undefined || !types.is(record, 'Record')) return undefined;
  return Object.entries(types.behind(record).attributes ?? {})
    .filter(([, type]) => SCALARS.some((scalar) => types.is(type, scalar)))
    .map(([name]) => name);
}

/** The request with the caller's `context.arguments` replaced, or removed if undeclared. */
export function withArguments(
  request: PolicyRequest,
  all: JsonObject,
  declared: readonly string[] | undefined,
): PolicyRequest {
  const { arguments: _sent, ...context } = request.context ?? {};
  if (declared === undefined) return { ...request, context };
  const scalars = declared.flatMap((name): [string, Json][] => {
    const value = Object.hasOwn(all, name) ? (all[name] ?? null) : null;
    // Omitting a value of the wrong type would bypass a forbid. An empty list fails validation.
    return value === null ? [] : [[name, typeof value === 'object' ? [] : value]];
  });
  return { ...request, context: { ...context, arguments: Object.fromEntries(scalars) } };
}
