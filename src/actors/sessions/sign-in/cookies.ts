/**
 * The names and `Set-Cookie` values of the cookies that a sign-in sets and a sign-out deletes: the
 * session's, the one for sibling hosts, and the one that ties a sign-in to its browser.
 */
import { COOKIE_NAMES } from '../authentication-cookies.js';

/** Identifies a browser during a sign-in. */
const BROWSER = 'halo_browser';

export interface CookieScope {
  /** Whether cookies require https. They do, except with plain http on loopback. */
  readonly isSecure: boolean;
  readonly domain: string | null;
}

export function sessionCookie({ isSecure }: Pick<CookieScope, 'isSecure'>): string {
  return isSecure ? COOKIE_NAMES.ofHost : COOKIE_NAMES.plain;
}

/** The name prefix of the browser cookies. */
export function browserCookie({ isSecure }: Pick<CookieScope, 'isSecure'>): string {
  return isSecure ? `__Host-${BROWSER}` : BROWSER;
}

/** `HttpOnly` hides cookies from scripts; `SameSite=Lax` omits them from cross-site POSTs. */
function attributes(isSecure: boolean): string {
  return `Path=/; HttpOnly; SameSite=Lax${isSecure ? '; Secure' : ''}`;
}

/** A host-only cookie. Without `maxAgeSeconds`, it lasts until the browser closes. */
export function hostCookie(
  name: string,
  value: string,
  { isSecure }: CookieScope,
  maxAgeSeconds?: number,
): string {
  const age = maxAgeSeconds === undefined ? '' : `; Max-Age=${maxAgeSeconds}`;
  return `${name}=${value}; ${attributes(isSecure)}${age}`;
}

/** `Set-Cookie` values for the session and, with a cookie domain, for its sibling-host secret. */
export function signedInCookies(
  { secret, siblingSecret }: { readonly secret: string; readonly siblingSecret?: string },
  scope: CookieScope,
): string[] {
  const own = hostCookie(sessionCookie(scope), secret, scope);
  if (siblingSecret === undefined || scope.domain === null) return [own];
  return [
    own,
    `${COOKIE_NAMES.ofDomain}=${siblingSecret}; Domain=${scope.domain}; ${attributes(true)}`,
  ];
}

/** `Set-Cookie` values that delete both cookies. */
export function signedOutCookies(scope: CookieScope): string[] {
  const own = hostCookie(sessionCookie(scope), '', scope, 0);
  if (scope.domain === null) return [own];
  return [own, `${COOKIE_NAMES.ofDomain}=; Domain=${scope.domain}; ${attributes(true)}; Max-Age=0`];
}
