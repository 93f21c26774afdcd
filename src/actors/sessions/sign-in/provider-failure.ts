/**
 * Maps errors from the identity provider and its client libraries to error codes and log messages.
 */
import { OutboundError } from '#http/outbound/outbound-error.js';
import { CodedError } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { problemError } from '#runtime/problem.js';
import { sessionProblems } from '../problems.js';
import { signInProblems } from './problems.js';
import { unavailable } from './provider-calls.js';

/** The provider's OAuth error code, if any (RFC 6749 §4.1.2.1 and §5.2). */
export function oauthError(error: unknown): string | undefined {
  const reported = error instanceof Error && 'error' in error ? error.error : undefined;
  return typeof reported === 'string' ? reported : undefined;
}

/** OAuth errors that indicate a temporary failure at the provider. */
const TEMPORARY_ERRORS = new Set(['server_error', 'temporarily_unavailable']);

/** Maps the callback's `error` parameter. It is untrusted, so only a well-formed one is logged. */
export function callbackError(error: string, log: Log): Error {
  const isKnown = /^[a-z_]{1,64}$/.test(error);
  log.info(
    { error: isKnown ? error : 'unknown' },
    'The identity provider did not sign the user in.',
  );
  return TEMPORARY_ERRORS.has(error) ? unavailable() : problemError(signInProblems.sign_in_refused);
}

/** Maps any failed provider request to a client error, and logs the cause. */
export function failedAtProvider(error: unknown, log: Log): Error {
  if (error instanceof CodedError) return error;
  if (oauthError(error) === 'invalid_grant') {
    // Usually a reused code. If it affects every user, the provider's log has the reason.
    log.info({}, 'The identity provider rejected an authorization code.');
    return problemError(sessionProblems.login_state_invalid);
  }
  const rejection = rejectionBy(error, log);
  if (rejection !== undefined) return rejection;
  log.warn({ reason: causeOf(error) }, 'A request to the identity provider failed.');
  return unavailable();
}

/** Logs and returns `identity_provider_rejected` if the provider returned a 4xx; else undefined. */
export function rejectionBy(error: unknown, log: Log): Error | undefined {
  const status = httpStatusOf(error);
  if (status === undefined || status < 400 || status >= 500) return undefined;
  log.warn({ reason: causeOf(error), status }, 'The identity provider rejected a request.');
  return problemError(signInProblems.identity_provider_rejected);
}

/**
 * Finds an error's HTTP status. The libraries put it on the error, or attach the response as a
 * cause.
 */
export function httpStatusOf(error: unknown): number | undefined {
  let at = error;
  for (let depth = 0; depth < 4 && typeof at === 'object' && at !== null; depth += 1) {
    const isHttp = at instanceof Error || at instanceof Response;
    if (isHttp && 'status' in at && typeof at.status === 'number') return at.status;
    at = 'cause' in at ? at.cause : undefined;
  }
  return undefined;
}

/**
 * Summarizes an error and its causes for the log. Omits JSON parser messages, because they quote
 * the response, which may contain tokens.
 */
export function causeOf(error: unknown): string {
  const reported: string[] = [];
  for (let at = error; at instanceof Error && reported.length < 4; at = at.cause) {
    if (at instanceof OutboundError) return at.message;
    const code = 'code' in at && typeof at.code === 'string' ? `${at.code} ` : '';
    const oauth = oauthError(at);
    const text = at instanceof SyntaxError ? 'not JSON' : at.message;
    reported.push(oauth === undefined ? `${code}${text}` : `${code}${oauth}`);
  }
  return reported.join(': ') || 'unknown';
}
