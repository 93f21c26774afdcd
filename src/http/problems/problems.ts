/**
 * Errors that the HTTP layer raises on any route, and those that it maps from the runtime and
 * storage. A module declares its own errors in its folder and lists them in its routes.
 */

import type { RuntimeCode } from '#runtime/failure.js';
import { type Problem, problems } from '#runtime/problem.js';
import type { StoreCode } from '#storage/store-error.js';
import type { EvidenceCode } from '#storage/writes/audit-recorder.js';

/** Maps internal storage error codes to the codes that callers see. */
export const INTERNAL_CODES = {
  /** The actor is replaying its journal, which callers see as a brief storage outage. */
  history_changed: 'store_unavailable',
  /** This replica needs an upgrade, but another one may be able to respond. */
  incompatible: 'store_unavailable',
  /** These need an operator, and usually stop a server at startup. Callers see a storage outage. */
  damaged: 'store_unavailable',
  directory_held: 'store_unavailable',
  /**
   * Storage rejected a statement that should be valid. This is a bug, and the log has the cause.
   */
  write_refused: 'internal_error',
  fenced: 'internal_error',
} as const satisfies Partial<Record<StoreCode, RuntimeCode | StoreCode>>;

/** Each of these codes must have an entry in `httpProblems`. */
type LowerLayerCode = Exclude<RuntimeCode | StoreCode | EvidenceCode, keyof typeof INTERNAL_CODES>;

/**
 * The default `Retry-After`. It is longer than a typical reconnect or actor restart, but too short
 * for a device to notice. Clients add their own jitter.
 */
const RETRY_AFTER_SECONDS = 1;
/**
 * The `Retry-After` that the docs show: the whole time for which an address is blocked. Responses
 * carry the limiter's remaining time instead.
 */
const BLOCK_SECONDS = 60;

export const httpProblems = problems({
  route_unknown: {
    status: 404,
    title: 'Route not found',
    meaning: 'No route matches this path. Nothing was changed.',
    usualCause: 'A typo in the path, or a server that is older than the client.',
  },
  method_not_allowed: {
    status: 405,
    title: 'Method not allowed',
    meaning:
      'The path exists, but not with this method. The `Allow` header lists the supported ones.',
    usualCause: 'A GET instead of a POST, or the reverse.',
  },
  url_invalid: {
    status: 400,
    title: 'Malformed URL',
    meaning:
      'The path or query has percent-encoding that is not valid UTF-8, or a query parameter ' +
      'is repeated.',
    usualCause: 'A client that uses another character set, or does not encode `%`.',
  },
  headers_invalid: {
    status: 400,
    title: 'Malformed header',
    meaning:
      'A header is repeated although it must be unique, contains control characters, or has ' +
      'the wrong format (`Idempotency-Key`: 1 to 255 visible ASCII characters).',
    usualCause: 'A proxy that adds `Authorization` to a request that already has one.',
  },
  body_too_large: {
    status: 413,
    title: 'Request body too large',
    meaning: 'The body exceeds the route’s size limit. The connection is closed.',
    usualCause: 'A file was sent where a small JSON object is expected.',
  },
  media_type_unsupported: {
    status: 415,
    title: 'Unsupported media type',
    meaning:
      '`Content-Type` is missing or is not `application/json` in UTF-8. The few routes that ' +
      'require a form report that in `detail`.',
    usualCause: 'curl without `-H "content-type: application/json"`.',
  },
  body_invalid_form: {
    status: 400,
    title: 'Invalid form body',
    meaning: 'A field is repeated, or has percent-encoding that is not valid UTF-8.',
    usualCause: 'A form body that was assembled without URL encoding.',
  },
  body_invalid_json: {
    status: 400,
    title: 'Invalid JSON body',
    meaning:
      'The body is empty, is not UTF-8, is not JSON, or contains a duplicate key or `__proto__`.',
    usualCause: 'A shell removed the quotes.',
  },
  validation_failed: {
    status: 422,
    title: 'Request validation failed',
    meaning:
      '`errors` lists each invalid field (as a JSON pointer) and what is expected, but never ' +
      'the received value. Unknown fields are rejected too, with the `code` `unknown_field`.',
    usualCause: 'A missing or misspelled field, or a value out of range.',
  },
  cursor_invalid: {
    status: 400,
    title: 'Invalid pagination cursor',
    meaning:
      'The cursor does not belong to this list, or storage has been restored since it was ' +
      'issued. Start from the first page.',
    usualCause: 'A cursor from before a restore, or one that was truncated when copied.',
  },
  credential_missing: {
    status: 401,
    title: 'Authentication required',
    meaning:
      'The request has neither `Authorization: Bearer …` nor a session cookie, or a device ' +
      'authentication request has several credentials.',
    usualCause: 'A proxy that drops the header, or a user who is not signed in.',
  },
  token_unknown: {
    status: 401,
    title: 'Unknown token',
    failedAttempt: 'admin',
    meaning: 'This route does not accept the bearer token.',
    usualCause: 'A token of another kind or from another server, or one that was rotated.',
  },
  token_holder_deprovisioned: {
    status: 401,
    title: 'The token’s holder is deprovisioned',
    meaning: 'The admin token is named after a user who is deprovisioned.',
    usualCause: 'A script still uses the token of an administrator who has left.',
  },
  token_holder_killed: {
    status: 401,
    title: 'The token’s holder is killed',
    meaning:
      'The admin token is named after a user who is on the kill list. It works again when the ' +
      'kill expires, or when another administrator or a token with another name lifts it.',
    usualCause: 'A kill of a compromised account, or an administrator who killed their own user.',
  },
  permanent_role_needed: {
    status: 403,
    title: 'A permanent administrator is required',
    detail: 'A role from an access request is not enough for this operation.',
    meaning: 'The operation could give lasting access, and the caller’s admin role is temporary.',
    usualCause: 'An on-call administrator who tries to relink a user.',
  },
  role_missing: {
    status: 403,
    title: 'Missing required role',
    meaning:
      'The admin token or signed-in user lacks the role for this operation; `detail` names ' +
      'it. Nothing was changed.',
    usualCause: 'A viewer who tries to make a change.',
  },
  cross_site_request: {
    status: 403,
    title: 'Cross-site request rejected',
    meaning:
      'A session cookie authorizes changes only from pages of the same origin, as reported by ' +
      '`Sec-Fetch-Site` or `Origin`. Nothing was changed.',
    usualCause:
      'A page on another site, a script that sends the cookie instead of a token, or a proxy ' +
      'that rewrites `Host` while `--public-url` is not set.',
  },
  already_decided: {
    status: 409,
    title: 'Already decided',
    meaning:
      'Another approver decided first, or the request has expired. `decision` reports who, ' +
      'when and the outcome, which is final.',
    usualCause: 'Two concurrent approvers, or a retry after a lost response.',
  },
  upgrade_required: {
    status: 426,
    title: 'WebSocket upgrade required',
    meaning: 'This path accepts only WebSocket connections; see the `Upgrade` header.',
    usualCause: 'A proxy that does not forward `Upgrade` and `Connection`, or a plain HTTP client.',
  },
  too_many_streams: {
    status: 429,
    title: 'Too many WebSocket connections for this token',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning:
      'The token has reached its limit of WebSocket connections on an HTTP thread. No ' +
      'connection was opened.',
    usualCause: 'A client that reconnects without closing, or a token shared by too many gateways.',
  },
  not_ready: {
    status: 503,
    title: 'Replica not ready',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning:
      '`reasons` lists the causes, and `condition` can be `disk_full` or `database_disk_full`. ' +
      'Returned by `/readyz`, and by `halo-shadow` for jobs.',
    usualCause: 'Startup, shutdown, or storage that is not writable.',
  },
  policy_awaited: {
    status: 503,
    title: 'Policy not loaded yet',
    detail: 'The policy directory has not been loaded yet.',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning: 'This replica has not loaded a valid policy since it started. Nothing was changed.',
    usualCause:
      'The replica just started, or a policy file is invalid. Run `halo policy check DIR`.',
  },
  overloaded: {
    status: 503,
    title: 'Server overloaded',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning:
      'The request was shed under sustained overload, or a queue is full. Nothing was changed.',
    usualCause: 'More load than this replica can serve.',
  },
  deadline_exceeded: {
    status: 503,
    title: 'Request timed out in a queue',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning: 'The deadline passed while the request was queued. This attempt changed nothing.',
    usualCause: 'Slow storage, or more load than this replica can serve.',
  },
  actor_restarted: {
    status: 503,
    title: 'Actor restarted',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning: 'The actor crashed while the request was pending. Nothing was committed.',
    usualCause: 'A bug, or the process ran out of memory. The log has the cause.',
  },
  outcome_unknown: {
    status: 503,
    title: 'Outcome unknown',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning:
      'The commit was sent, but its result was lost. It is safe to retry with the same ' +
      '`Idempotency-Key`.',
    usualCause: 'The connection to storage broke during a commit.',
  },
  stale: {
    status: 503,
    title: 'State too old to respond',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning:
      'The response would rely on state that was read more than a second ago, so the request ' +
      'fails closed.',
    usualCause:
      'A process that was suspended and resumed, a machine that is short of CPU, or database ' +
      'reads that take about a second.',
  },
  internal_error: {
    status: 500,
    title: 'Internal server error',
    meaning: 'An unexpected error occurred. Search the log for the `requestId` to find the cause.',
    usualCause: 'A bug. Please report it with the log line.',
  },
  store_unavailable: {
    status: 503,
    title: 'Storage unavailable',
    retryAfterSeconds: RETRY_AFTER_SECONDS,
    meaning:
      'Storage cannot be reached, read or written. Nothing was changed. On a full disk, ' +
      '`condition` is `disk_full` or `database_disk_full`.',
    usualCause: 'A database restart, a network partition, or a full disk.',
  },
  too_many_failures: {
    status: 429,
    title: 'Too many failed attempts',
    retryAfterSeconds: BLOCK_SECONDS,
    meaning:
      'The credential is invalid, and so were ten others from the same address (the same /64 ' +
      'for IPv6) in the last minute, across all replicas. Valid credentials are still ' +
      'accepted.',
    usualCause: 'A script that keeps using an old credential, or a brute-force attempt.',
  },
  evidence_too_large: {
    status: 413,
    title: 'Audit record too large',
    meaning:
      'The request’s audit record would exceed 256 KiB, or a decision’s attributes and ' +
      'context hold more than 1,000 values. Nothing was changed.',
    usualCause: 'A context or attributes that contain whole documents.',
  },
  evidence_invalid: {
    status: 422,
    title: 'Request cannot be audited',
    meaning: 'The request’s audit record has no canonical form. Nothing was changed.',
    usualCause: 'An object nested more than 32 levels deep, or an integer above 2^53.',
  },
} satisfies Record<LowerLayerCode, object> & Record<string, object>);

/** The problem for a runtime or storage error code. An unknown code maps to `internal_error`. */
export function problemOfCode(code: string): Problem {
  const known: Readonly<Record<string, Problem>> = httpProblems;
  const shown = Object.hasOwn(INTERNAL_CODES, code)
    ? INTERNAL_CODES[code as keyof typeof INTERNAL_CODES]
    : code;
  return (Object.hasOwn(known, shown) ? known[shown] : undefined) ?? httpProblems.internal_error;
}
