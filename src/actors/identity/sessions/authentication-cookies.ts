/** Session cookies and the secrets in them. */

import { isWellFormedSecret, type SecretKind } from '../../../credentials/secrets.js';
import { SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK } from '../../../http/callers/user-callers.js';

/** A cookie, and the kind of secret that counts in it. */
export interface SessionCookie {
  readonly kind: SecretKind;
  /** Its name, with the sign behind it. */
  readonly begin: string;
  /** The same, and how each secret begins. */
  readonly secretBegin: string;
}

/** The names, as a sign-in sets them. */
export const COOKIE_NAMES = {
  /** Browsers take it from this very host only, so that it comes before all others. */
  ofHost: SESSION_COOKIE,
  /** Where browsers would refuse the other: on loopback without TLS. */
  plain: SESSION_COOKIE_ON_LOOPBACK,
  /** For neighbours of this host, which could also have set it. */
  ofNeighbours: '__Secure-halo_access',
} as const;

const OF_HOST = cookieNamed(COOKIE_NAMES.ofHost, 'session');
const PLAIN = cookieNamed(COOKIE_NAMES.plain, 'session');
const OF_NEIGHBOURS = cookieNamed(COOKIE_NAMES.ofNeighbours, 'access');

/** A browser has one or two; whoever sends more has them from somebody who sets them for others. */
const SECRETS_MAX = 8;
/** Of a secret behind `halo_<kind>_`. */
const REST_LENGTH = 49;

function cookieNamed(name: string, kind: SecretKind): SessionCookie {
  return { kind, begin: `${name}=`, secretBegin: `${name}=halo_${kind}_` };
}

/** Which cookies count, the surest first. With TLS a neighbour could set the plain one. */
export function sessionCookies(publicUrl: string | undefined): readonly SessionCookie[] {
  const isSecure = publicUrl?.startsWith('https:') === true;
  return isSecure ? [OF_HOST, OF_NEIGHBOURS] : [OF_HOST, PLAIN, OF_NEIGHBOURS];
}

/**
 * What most requests have: the first secret of that cookie, found without taking the header apart;
 * '' where it takes more than a look. Its checksum was not looked at.
 */
export function firstSecret(header: string, { begin, secretBegin }: SessionCookie): string {
  const at = header.indexOf(secretBegin);
  // A space alone is no beginning: another cookie's value may have one before it.
  if (at === -1 || (at > 0 && !header.startsWith('; ', at - 2))) return '';
  const end = at + secretBegin.length + REST_LENGTH;
  const isWhole = end === header.length || header[end] === ';';
  return isWhole ? header.slice(at + begin.length, end) : '';
}

/** All values of the cookies with that name, but for empty ones, which say nothing. */
export function cookieValues(header: string, { begin }: SessionCookie): string[] {
  // Most have but one of the names, in a header of a few KB.
  if (!header.includes(begin)) return [];
  return header
    .split(';')
    .map((pair) => pair.trim())
    .filter((pair) => pair.startsWith(begin) && pair.length > begin.length)
    .map((pair) => pair.slice(begin.length));
}

/** Secrets that somebody could have, each once. */
export function secretsOf(header: string, cookie: SessionCookie): string[] {
  const secrets = cookieValues(header, cookie).filter((one) =>
    isWellFormedSecret(one, cookie.kind),
  );
  return [...new Set(secrets)].slice(0, SECRETS_MAX);
}
