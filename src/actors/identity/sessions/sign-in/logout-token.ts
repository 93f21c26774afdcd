/** Validates the provider's logout token (OIDC Back-Channel Logout 1.0 §2.6). */
import { isRecord } from '../../../../runtime/is-record.js';
import type { Log } from '../../../../runtime/log/log.js';
import { refused } from '../../../../runtime/problem.js';
import type { SignOutByProvider } from '../contract.js';
import { CLOCKS_DIFFER_SECONDS, type FoundProvider } from './discovery.js';
import { signInProblems } from './problems.js';
import { causeOf } from './provider-failure.js';

const EVENT = 'http://schemas.openid.net/event/backchannel-logout';
/**
 * Drafts knew no `exp`, and providers of their time send none. Whoever sends an old token again
 * ends nothing that began after it, so this bound is enough; it leaves time for another attempt.
 */
const AGE_SECONDS_MAX = 600;

/**
 * Throws `logout_token_invalid`, or what fetching the keys failed with. The signature's algorithm
 * has to be one of the provider's public keys: `none` and shared secrets never verify.
 */
export async function logoutNoticeIn(
  token: string,
  { jose, keys, metadata }: FoundProvider,
  audience: string,
  log: Log,
): Promise<SignOutByProvider> {
  const { issuer } = metadata;
  const verified = jose.jwtVerify(token, keys, {
    issuer,
    audience,
    requiredClaims: ['iat', 'events'],
    maxTokenAge: AGE_SECONDS_MAX,
    clockTolerance: CLOCKS_DIFFER_SECONDS,
  });
  const { payload, protectedHeader } = await verified.catch((error: unknown) => {
    if (isOutage(error, jose)) throw error;
    throw invalid(log, causeOf(error));
  });
  const { events, sid, sub, iat = 0, nonce } = payload;
  // An ID token or another event is no sign-out, however well it is signed.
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

/** Whether the keys could not be had, which says nothing of the token. */
function isOutage(error: unknown, { errors }: FoundProvider['jose']): boolean {
  if (!(error instanceof errors.JOSEError) || error instanceof errors.JWKSTimeout) return true;
  return error.code === errors.JOSEError.code;
}

function invalid(log: Log, reason: string): Error {
  log.warn({ reason }, 'A logout token was rejected.');
  return refused(signInProblems.logout_token_invalid);
}

function isText(value: unknown): value is string {
  return typeof value === 'string' && value !== '';
}
