/** Validates the provider's logout token (OIDC Back-Channel Logout 1.0 §2.6). */
import { isRecord } from '#runtime/json.js';
import type { Log } from '#runtime/log/log.js';
import { problemError } from '#runtime/problem.js';
import type { SignOutByProvider } from '../contract.js';
import { CLOCK_SKEW_SECONDS, type DiscoveredProvider } from './discovery.js';
import { signInProblems } from './problems.js';
import { causeOf } from './provider-failure.js';

const EVENT = 'http://schemas.openid.net/event/backchannel-logout';
/**
 * The maximum age of a logout token, since older providers send no `exp`. A replayed token ends no
 * later session, so this bound is enough, and it leaves time for a retry.
 */
const AGE_SECONDS_MAX = 600;

/**
 * Returns the logout that a token announces. Throws `logout_token_invalid`, or the error from
 * fetching the keys. The signature must match one of the provider's public keys, so `none` and
 * shared-secret algorithms never verify.
 */
export async function verifyLogoutToken(
  token: string,
  { jose, keys, metadata }: DiscoveredProvider,
  audience: string,
  log: Log,
): Promise<SignOutByProvider> {
  const { issuer } = metadata;
  const verified = jose.jwtVerify(token, keys, {
    issuer,
    audience,
    requiredClaims: ['iat', 'events'],
    maxTokenAge: AGE_SECONDS_MAX,
    clockTolerance: CLOCK_SKEW_SECONDS,
  });
  const { payload, protectedHeader } = await verified.catch((error: unknown) => {
    if (isOutage(error, jose)) throw error;
    throw invalid(log, causeOf(error));
  });
  const { events, sid, sub, iat = 0, nonce } = payload;
  // Reject other validly signed tokens, such as ID tokens.
  if (!/^(?:application\/)?(?:logout\+jwt|jwt)$/i.test(protectedHeader.typ ?? 'jwt')) {
    throw invalid(log, 'it has the wrong type');
  }
  if (nonce !== undefined) throw invalid(log, 'it has a nonce');
  if (!isRecord(events) || !isRecord(events[EVENT])) throw invalid(log, 'it has no logout event');
  const notice = { issuer, issuedAtMs: iat * 1_000 };
  if (isText(sid)) return { ...notice, session: sid };
  if (isText(sub)) return { ...notice, subject: sub };
  throw invalid(log, 'it identifies neither a session nor a user');
}

/** Whether the keys could not be fetched, in which case the token may still be valid. */
function isOutage(error: unknown, { errors }: DiscoveredProvider['jose']): boolean {
  if (!(error instanceof errors.JOSEError) || error instanceof errors.JWKSTimeout) return true;
  return error.code === errors.JOSEError.code;
}

function invalid(log: Log, reason: string): Error {
  log.warn({ reason }, 'A logout token was rejected.');
  return problemError(signInProblems.logout_token_invalid);
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
