/**
 * Reads the `Idempotency-Key` header, and turns it into the form under which storage keeps a
 * write's first response, so that a retry does not repeat the write.
 */
import { createHmac } from 'node:crypto';
import { canonicalJson, type Json } from '#audit/format/canonical-json.js';
import { ATTEMPT_PARAMETER } from '#client/repeats/route-repeats.js';
import type { Idempotency } from '#storage/writes/idempotency.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { fieldProblem } from '../schema/validation.js';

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

/** The highest number of an attempt, far more than a client makes in a key's 24 hours. */
export const ATTEMPT_MAX = 1_000_000;

/** Reads the attempt's number from a query. Undefined if the client does not count its attempts. */
export function checkedAttempt(query: string): number | undefined {
  const text = new URLSearchParams(query).get(ATTEMPT_PARAMETER);
  if (text === null) return undefined;
  if (/^[1-9]\d*$/.test(text) && Number(text) <= ATTEMPT_MAX) return Number(text);
  throw fieldProblem(
    'query',
    `/${ATTEMPT_PARAMETER}`,
    `must be an integer from 1 to ${ATTEMPT_MAX}`,
  );
}

/** A write request with an idempotency key. `path` is canonical, with its parameters encoded. */
export interface KeyedCall {
  readonly method: string;
  readonly path: string;
  readonly key: string;
  /** The parsed body before validation; undefined if there is none. */
  readonly body: unknown;
  readonly attempt?: number | undefined;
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
    ...(call.attempt !== undefined && { attempt: call.attempt }),
  };
}
