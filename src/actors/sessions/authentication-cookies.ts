/**
 * Finds session secrets in a `Cookie` header for forward authentication. A browser can hold a
 * cookie for this host and one that sibling hosts share, and the more trusted one is tried first.
 */
import { SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK } from '#http/callers/user-callers.js';
import { isWellFormedSecret, type SecretKind } from '#identity/secrets.js';

/** A cookie, and the kind of secret that it must contain. */
export interface SessionCookie {
  readonly kind: SecretKind;
  /** The text before its value: `<name>=`. */
  readonly begin: string;
  /** The text before the random part of its secret: `<name>=halo_<kind>_`. */
  readonly secretBegin: string;
}

export const COOKIE_NAMES = {
  /** Browsers accept it only from this exact host, so it takes precedence. */
  ofHost: SESSION_COOKIE,
  /** This cookie is for loopback without TLS, where browsers would reject `__Host-`. */
  plain: SESSION_COOKIE_ON_LOOPBACK,
  /** This cookie is shared with sibling hosts, which could also have set it. */
  ofDomain: '__Secure-halo_access',
} as const;

const HOST_COOKIE = cookieNamed(COOKIE_NAMES.ofHost, 'session');
const PLAIN = cookieNamed(COOKIE_NAMES.plain, 'session');
const DOMAIN_COOKIE = cookieNamed(COOKIE_NAMES.ofDomain, 'access');

/**
 * The maximum number of secrets to try per cookie name. A browser has one or two; more suggest
 * cookie injection.
 */
const SECRETS_MAX = 8;
/** The length of a secret after `halo_<kind>_`. */
const REST_LENGTH = 49;

function cookieNamed(name: string, kind: SecretKind): SessionCookie {
  return { kind, begin: `${name}=`, secretBegin: `${name}=halo_${kind}_` };
}

/**
 * Returns the accepted cookies, most trusted first. With TLS, it omits the plain cookie, which a
 * sibling host could set.
 */
export function sessionCookies(publicUrl: string | undefined): readonly SessionCookie[] {
  const isSecure = publicUrl?.startsWith('https:') === true;
  return isSecure ? [HOST_COOKIE, DOMAIN_COOKIE] : [HOST_COOKIE, PLAIN, DOMAIN_COOKIE];
}

/**
 * The fast path: finds the cookie's first secret without splitting the header. Returns '' if full
 * parsing is needed. Does not verify the checksum.
 */
export function firstSecret(header: string, { begin, secretBegin }: SessionCookie): string {
  const at = header.indexOf(secretBegin);
  // Require `; ` before the name, because another cookie's value may contain a space.
  if (at === -1 || (at > 0 && !header.startsWith('; ', at - 2))) return '';
  const end = at + secretBegin.length + REST_LENGTH;
  const isWhole = end === header.length || header[end] === ';';
  return isWhole ? header.slice(at + begin.length, end) : '';
}

export function cookieValues(header: string, { begin }: SessionCookie): string[] {
  // Skip splitting a header of several KB: most requests have only one of the names.
  if (!header.includes(begin)) return [];
  return header
    .split(';')
    .map((pair) => pair.trim())
    .filter((pair) => pair.startsWith(begin) && pair.length > begin.length)
    .map((pair) => pair.slice(begin.length));
}

export function secretsOf(header: string, cookie: SessionCookie): string[] {
  const secrets = cookieValues(header, cookie).filter((one) =>
    isWellFormedSecret(one, cookie.kind),
  );
  return [...new Set(secrets)].slice(0, SECRETS_MAX);
}
