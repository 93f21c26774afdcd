/** Parses the `Cookie` header (RFC 6265 §5.4). */

/**
 * Returns the cookies by name. If a name is repeated, the first cookie wins, which is the one with
 * the longer path. HTTP/2 proxies may send one header per cookie.
 */
export function cookiesIn(headerValues: readonly string[]): ReadonlyMap<string, string> {
  const cookies = new Map<string, string>();
  for (const value of headerValues) {
    for (const pair of value.split(';')) {
      const equals = pair.indexOf('=');
      const key = pair.slice(0, Math.max(0, equals)).trim();
      if (key !== '' && !cookies.has(key)) cookies.set(key, pair.slice(equals + 1).trim());
    }
  }
  return cookies;
}
