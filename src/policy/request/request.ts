/** An authorization request, as callers send it and as policies see it. */
import { canonicalJson, type Json, type JsonObject } from '#audit/format/canonical-json.js';
import { CodedError } from '#runtime/failure.js';
import type { EntityUid } from '../entity-uid.js';
import { canonicalEntity } from './user-name.js';

export interface PolicyRequest {
  readonly principal: EntityUid;
  /** The id of an action; `Namespace::Action::"id"` where several namespaces have that id. */
  readonly action: string;
  readonly resource: EntityUid & { readonly attrs?: JsonObject };
  readonly context?: JsonObject;
  /** A model's other names in a gateway's configuration. */
  readonly aliases?: readonly string[] | undefined;
  /** Hides context fields that the schema does not declare, instead of rejecting the request. */
  readonly hidesUndeclared?: boolean;
  /** IDs of the rules that do not stop this request. Only the server sets it. */
  readonly excepted?: readonly string[];
  /** Set by `withArguments`. */
  readonly misfits?: readonly Misfit[];
}

/** A tool argument that policies cannot see, because it does not have its declared type. */
export interface Misfit {
  /** The path of the argument, relative to `context.arguments`. */
  readonly path: readonly string[];
  /** The declared type, worded to follow "must be" in an error message. */
  readonly expected: string;
}

declare const CANONICAL: unique symbol;

/** Only `canonicalRequest` creates this type, so an unchecked request cannot be decided. */
export interface CanonicalRequest extends PolicyRequest {
  readonly [CANONICAL]: true;
}

/**
 * Limit on values in attributes and context together. Cedar takes about 5 µs for each and blocks
 * all other decisions meanwhile.
 */
export const VALUES_MAX = 1_000;

/**
 * Canonicalizes the principal and resource. Names inside attributes and context depend on the
 * schema: see `normalizeRequest`. Throws `evidence_invalid` for input that is not JSON, nests too
 * deeply or contains a rounded integer, and `evidence_too_large` above `VALUES_MAX`.
 */
export function canonicalRequest(request: PolicyRequest): CanonicalRequest {
  const { principal, action, resource, context = {} } = request;
  const { type, id, attrs = {} } = resource;
  // Called only to reject input that is not JSON.
  canonicalJson([attrs, context]);
  countedValues(context, countedValues(attrs, 0));
  const entity = canonicalEntity({ type, id });
  return {
    principal: canonicalEntity(principal),
    action,
    resource: { type: entity.type, id: entity.id, attrs },
    context,
  } as CanonicalRequest;
}

/** Returns `before` plus the number of values nested in `value`. */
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
