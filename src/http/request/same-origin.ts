/**
 * CSRF protection. Browsers attach cookies to requests that other sites trigger, so a write with a
 * session cookie must come from this origin. See Fetch Metadata Request Headers (W3C), §2.3.
 */

export interface OriginHeaders {
  /** Browsers send this only to https and loopback URLs. */
  readonly secFetchSite: string | undefined;
  readonly origin: string | undefined;
  readonly host?: string | undefined;
}

/** The known values of `Sec-Fetch-Site`. `none` is a direct navigation, as from the address bar. */
const SITES = new Set(['same-origin', 'same-site', 'cross-site', 'none']);

/**
 * Whether a request comes from a page of this server. `own` is its origin, such as
 * `https://halo.example.com`; if undefined, `Host` is used. `Sec-Fetch-Site` takes precedence.
 * Older browsers, and any on plain http, send `Origin` with every method but GET.
 */
export function isSameOrigin(
  { secFetchSite, origin, host = '' }: OriginHeaders,
  own: string | undefined,
): boolean {
  if (secFetchSite !== undefined && SITES.has(secFetchSite)) return secFetchSite === 'same-origin';
  if (own !== undefined) return origin === own;
  if (origin === undefined || !URL.canParse(origin)) return false;
  const page = new URL(origin);
  // Compares parsed URLs, because only one side may include the scheme's default port.
  const here = `${page.protocol}//${host}`;
  return page.host !== '' && URL.canParse(here) && new URL(here).host === page.host;
}

/**
 * Whether a page of another origin caused a GET. A navigation has no `Origin` and may come from the
 * address bar, so a GET is foreign only if its headers show another origin.
 */
export function isForeignGet(
  sent: OriginHeaders,
  referer: string | undefined,
  own: string | undefined,
): boolean {
  const { secFetchSite = '' } = sent;
  if (SITES.has(secFetchSite)) return secFetchSite !== 'none' && secFetchSite !== 'same-origin';
  const page = referer !== undefined && URL.canParse(referer) ? new URL(referer).origin : undefined;
  const origin = sent.origin ?? page;
  return origin !== undefined && !isSameOrigin({ ...sent, origin }, own);
}
