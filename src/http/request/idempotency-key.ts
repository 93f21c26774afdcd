/**
 * Reads the `Idempotency-Key` header, and turns it into the form under which storage keeps a
 * write's first response, so that a retry does not repeat the write.
 */
import { createHmac } from 'node:crypto';
import { canonicalJson, type Json } from '#audit/format/canonical-json.js';
import type { Idempotency } from '#storage/writes/idempotency.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';

/** The longest key. It fits the formats in common use, and becomes part of a storage key. */
export const IDEMPOTENCY_KEY_LENGTH_MAX = 255;
const VISIBLE_ASCII = /^[!-~]+$/;

export function checkedIdempotencyKey(header: string | undefined): string | undefined {
  if (header === undefined) return undefined;
  if (header.length > IDEMPOTENCY_KEY_LENGTH_MAX || !VISIBLE_ASCII.test(header)) {
    throw new HttpProblem(httpProblems.headers_invalid, {
      detail: `Idempotency-Key needs 1 to ${IDEMPOTENCY_KEY_LENGTH_MAX} visible ASCII characters.`,
    });
  }
  return header;
}

/** A write request with an idempotency key. `path` is canonical, with its parameters encoded. */
export interface KeyedCall {
  readonly method: string;
  readonly path: string;
  readonly key: string;
  /** The parsed body before validation; undefined if there is none. */
  readonly body: unknown;
}

/**
 * Identifies a keyed write. Its body is compared by HMAC, since a plain hash of guessable fields
 * can be reversed.
 */
export function idempotencyOf(call: KeyedCall, principal: string, hmacKey: Buffer): Idempotency {
  const body = call.body === undefined ? '' : canonicalJson(call.body as Json);
  return {
    principal,
    call: `${call.method} ${call.path} ${call.key}`,
    bodyHmac: createHmac('sha256', hmacKey).update(body, 'utf8').digest('hex'),
  };
}
