/**
 * Where a user is redirected after signing in. Anyone who can craft a sign-in URL controls it, so
 * it may point only to this server or to hosts that share its cookie domain. It is parsed as
 * browsers parse it (WHATWG URL), not by its appearance.
 */
import { isWithinDomain } from '../options.js';

/**
 * The longest address. It travels encrypted in the provider's URL, which many servers limit to 8
 * KB.
 */
const LENGTH_MAX = 2_000;
const HOME = '/';
/** A placeholder base, used to detect whether a path escapes its origin. */
const PLACEHOLDER_ORIGIN = 'https://here.invalid';
/** Browsers strip tabs and newlines from URLs, which could turn a path into `//host`. */
const CONTROL = /\p{Cc}/u;

/**
 * Returns `requested`, normalized, if it is a local path outside `/auth` or an https URL within
 * `domain`, and `/` otherwise. The result is visible ASCII.
 */
export function returnAddress(requested: string | undefined, domain: string | null): string {
  if (requested === undefined || requested.length > LENGTH_MAX || CONTROL.test(requested))
    return HOME;
  if (requested.startsWith('/')) return localPath(requested) ?? HOME;
  return (domain === null ? undefined : siblingUrl(requested, domain)) ?? HOME;
}

/**
 * If the sign-in was reached through another `host` in the cookie domain, returns the absolute URL
 * of the requested page there. The caller must then redirect to the public URL, because the sign-in
 * cookie has to be set on the host that receives the callback.
 */
export function pageOfSiblingHost(
  host: string,
  requested: string,
  { origin, cookieDomain }: { readonly origin: string; readonly cookieDomain: string | null },
): string | undefined {
  const isPath = requested === '' || requested.startsWith('/');
  if (cookieDomain === null || !isPath || !URL.canParse(`https://${host}`)) return undefined;
  const at = new URL(`https://${host}`);
  if (at.host === new URL(origin).host || !isWithinDomain(at.hostname, cookieDomain))
    return undefined;
  return `${at.origin}${requested || '/'}`;
}

function localPath(requested: string): string | undefined {
  const url = URL.canParse(requested, PLACEHOLDER_ORIGIN)
    ? new URL(requested, PLACEHOLDER_ORIGIN)
    : undefined;
  if (url?.origin !== PLACEHOLDER_ORIGIN) return undefined;
  const path = url.pathname + url.search + url.hash;
  // `/.//other.example` normalizes to `//other.example`, another host when it is parsed again.
  const isStable =
    URL.canParse(path, PLACEHOLDER_ORIGIN) && new URL(path, PLACEHOLDER_ORIGIN).href === url.href;
  // Exclude `/auth`, so that a sign-in never redirects to another one.
  return isStable && !/^\/auth(\/|$)/i.test(url.pathname) ? path : undefined;
}

function siblingUrl(requested: string, domain: string): string | undefined {
  const url = URL.canParse(requested) ? new URL(requested) : undefined;
  const isSibling = url?.protocol === 'https:' && isWithinDomain(url.hostname, domain);
  return isSibling && url.username === '' && url.password === '' ? url.href : undefined;
}
