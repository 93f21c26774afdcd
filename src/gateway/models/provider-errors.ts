/** A provider's errors, and whether another provider could serve the call instead. Pure. */
import { isRecord } from '../../runtime/json.js';
import { Rejection } from '../errors.js';
import type { ProviderFailure } from './provider-health.js';

/** The provider is healthy, but another one created the request's stored or encrypted context. */
export const CONTEXT_UNKNOWN: ProviderFailure = { cause: 'context_unknown' };

/** Azure, and proxies in between, can send the message without its code. */
const CONTEXT_ERRORS = [
  /previous_response_not_found|invalid_encrypted_content/,
  /(?:Item|Conversation|Previous response) with id .{1,200} not found/,
  /encrypted content .{0,200}could not be (?:verified|decrypted)/i,
];
/** Errors in a successful response that the request itself caused. */
const REQUEST_ERROR =
  /invalid|bad_?request|context_length|too_large|not_found|content_filter|policy/i;

/** The fields of a provider's error response or error event. */
export interface ProviderError {
  readonly type: string;
  readonly code: string;
  readonly message: string;
}

/** Takes a parsed body or event. Vertex AI wraps its errors in a list. */
export function errorIn(value: unknown): ProviderError {
  const whole = Array.isArray(value) ? value[0] : value;
  const outer = isRecord(whole) ? whole : {};
  const { error = outer } = isRecord(outer['response']) ? outer['response'] : outer;
  const { type, code, message } = isRecord(error) ? error : { type: '', code: '', message: error };
  const text = (one: unknown): string => (typeof one === 'string' ? one : '');
  return { type: text(type), code: text(code), message: text(message) };
}

/** `status` is below 300 for an error within a successful response. */
export function failureOf(
  status: number,
  { type, code, message }: ProviderError,
  headers: readonly string[],
  nowMs: number,
): ProviderFailure | undefined {
  if (CONTEXT_ERRORS.some((one) => one.test(`${code} ${message}`))) return CONTEXT_UNKNOWN;
  if (status < 300) return REQUEST_ERROR.test(code || type) ? undefined : { cause: 'error_event' };
  // Clouds return 403 for a credential that has expired or lacks a permission.
  if (status < 500 && status !== 429 && status !== 403) return undefined;
  return { cause: String(status), retryAfterMs: retryAfterMs(headers, nowMs) };
}

/** Names only the error's code, because its message could have an internal address. */
export function connectionError(error: NodeJS.ErrnoException, wasSent: boolean): Rejection {
  const cause = error.code ?? error.name;
  if (cause === 'HALO_CREDENTIAL') return new Rejection('provider_key_refused', error.message);
  return wasSent
    ? new Rejection('provider_disconnected', `The provider’s connection broke (${cause}).`)
    : new Rejection('provider_unreachable', `Cannot connect to the provider (${cause}).`);
}

export function invalidResponse(what: string): Rejection {
  return new Rejection('provider_response_invalid', `The provider sent ${what}.`);
}

function retryAfterMs(headers: readonly string[], nowMs: number): number | undefined {
  const at = headers.findIndex((name, index) => index % 2 === 0 && name === 'retry-after');
  const value = at < 0 ? '' : (headers[at + 1] as string);
  const ms = /^\d+(\.\d+)?$/.test(value) ? Number(value) * 1_000 : Date.parse(value) - nowMs;
  return ms > 0 ? ms : undefined;
}
