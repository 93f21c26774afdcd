/** Classifies a failed attempt: whether another replica may succeed, and what the attempt did. */

/**
 * How an attempt failed that may succeed on another replica:
 * - `refused`: nothing accepted the connection;
 * - `not applied`: the server reported that it changed nothing;
 * - `in doubt`: the response is missing, or leaves open whether a write was committed.
 */
export type Outage = 'refused' | 'not applied' | 'in doubt';

/** With this status and higher ones, a proxy reports that it got no response. */
const BAD_GATEWAY = 502;
/** The errors after which a write may have been committed. */
const CODES_IN_DOUBT = ['outcome_unknown', 'idempotency_in_progress', 'stale'];
/** The connection failed before the request was sent. */
const UNSENT_REASONS =
  /\b(ECONNREFUSED|EHOSTUNREACH|ENETUNREACH|EAI_AGAIN|UND_ERR_CONNECT_TIMEOUT)\b/;
/** The connection broke or fell silent, possibly after the request was sent. */
const BROKEN_REASONS =
  /\b(ECONNRESET|EPIPE|ETIMEDOUT|UND_ERR_SOCKET|UND_ERR_RES_CONTENT_LENGTH_MISMATCH)\b|^timed out/;

/** Classifies an error response. Only a `problem` body from Halos has the field `retryable`. */
export function outageOfResponse(
  status: number,
  problem: Readonly<Record<string, unknown>>,
): Outage | undefined {
  const { code, retryable } = problem;
  if (retryable === undefined) return status >= BAD_GATEWAY ? 'in doubt' : undefined;
  if (CODES_IN_DOUBT.includes(String(code))) return 'in doubt';
  return retryable === true && status === 503 ? 'not applied' : undefined;
}

/**
 * Classifies a connection error. An untrusted certificate, an unknown host and the like are
 * lasting.
 */
export function outageOfConnection(reason: string): Outage | undefined {
  if (UNSENT_REASONS.test(reason)) return 'refused';
  return BROKEN_REASONS.test(reason) ? 'in doubt' : undefined;
}
