/** An authorization request, as callers send it and as policies see it. */
import { canonicalJson, type Json, type JsonObject } from '../../audit-format/canonical-json.js';
import { CodedError } from '../../runtime/failure.js';
import type { EntityUid } from '../entity-uid.js';
import { canonicalEntity } from './user-name.js';

/** What is to be decided. */
export interface PolicyRequest {
  readonly principal: EntityUid;
  /** The id of an action; `Namespace::Action::"id"` where several namespaces have that id. */
  readonly action: string;
  readonly resource: EntityUid & { readonly attrs?: JsonObject };
  readonly context?: JsonObject;
  /** Set by `withArguments`. */
  readonly misfits?: readonly Misfit[];
}

/** A tool argument that policies cannot see, because it does not have its declared type. */
export interface Misfit {
  /** Below `context.arguments`. */
  readonly path: readonly string[];
  /** Completes "must be". */
  readonly expected: string;
}

declare const CANONICAL: unique symbol;

/** What `canonicalRequest` made: nothing else can be decided. */
export interface CanonicalRequest extends PolicyRequest {
  readonly [CANONICAL]: true;
}

/**
 * Values in attributes and context together. Cedar takes some 5 µs for each, and everybody else
 * waits meanwhile: more than this is no description of a call, but an attempt to be in the way.
 */
export const VALUES_MAX = 1_000;

/**
 * The request with the canonical names of its principal and resource. What attributes and context
 * name is left to the schema: see `normalizeRequest`. Throws `evidence_invalid` for what is not
 * JSON, nests too deep or holds an integer that JSON rounds: what would be decided is not what was
 * said. More than `VALUES_MAX` are `evidence_too_large`.
 */
export function canonicalRequest(request: PolicyRequest): CanonicalRequest {
  const { principal, action, resource, context = {} } = request;
  const { type, id, attrs = {} } = resource;
  // It refuses what is not JSON; the text itself is not needed.
  canonicalJson([attrs, context]);
  countedValues(context, countedValues(attrs, 0));
  return {
    principal: canonicalEntity(principal),
    action,
    resource: { ...canonicalEntity({ type, id }), attrs },
    context,
  } as CanonicalRequest;
}

/** How many there are within a value, and before it. */
function countedValues(value: Json, before: number): number {
  requireExactInteger(value);
  if (typeof value !== 'object' || value === null) return before;
  return Object.values(value).reduce((count: number, member: Json) => {
    if (count >= VALUES_MAX) {
      const message = `attributes and context contain more than ${VALUES_MAX} values`;
      throw new CodedError('evidence_too_large', message);
    }
    return countedValues(member, count + 1);
  }, before);
}

/** Throws `evidence_invalid` if it contains an integer that JSON parsing may have rounded. */
export function requireExactIntegers(value: Json): void {
  if (typeof value !== 'object' || value === null) requireExactInteger(value);
  else for (const member of Object.values(value)) requireExactIntegers(member);
}

function requireExactInteger(value: Json): void {
  if (!Number.isInteger(value) || Number.isSafeInteger(value)) return;
  const message = 'integers beyond 2^53 lose precision: send the value as a string';
  throw new CodedError('evidence_invalid', message);
}
