/**
 * Builds the sign-in URL and its return address from the proxy's headers about the requested page.
 */
import type { HttpRequest } from '#http/front/http-server.js';

/**
 * The longest return address. Encoding can triple it, and proxies accept only a few KB of headers.
 */
const RETURN_LENGTH_MAX = 2_000;

/**
 * Whether a request is a page navigation. Only those are redirected, because scripts need the 401.
 */
export function isPageNavigation(request: HttpRequest): boolean {
  // Traefik and Caddy always send GET, and pass the original method in this header.
  const method = request.header('x-forwarded-method') ?? '';
  if (method !== '' && method !== 'GET') return false;
  const mode = request.header('sec-fetch-mode') ?? '';
  const accept = request.header('accept') ?? '';
  return mode === '' ? accept.includes('text/html') : mode === 'navigate';
}

/**
 * The sign-in URL. The sign-in route validates `return`, so here the untrusted value only has to be
 * bounded and encoded.
 */
export function signInAddress(publicUrl: string | undefined, request: HttpRequest): string {
  const home = publicUrl?.replace(/\/+$/, '') ?? '';
  const { origin, path } = originalAddress(request);
  // Without a public URL, the sign-in is on the page's own host. There a path is enough, and unlike
  // a full URL it is accepted without `--cookie-domain`.
  const isSameHost = home === '' || origin.toLowerCase() === home.toLowerCase();
  const page = isSameHost ? path : origin + path;
  const hasReturn = page !== '' && page.length <= RETURN_LENGTH_MAX;
  return `${home}/auth/login${hasReturn ? `?return=${encodeURIComponent(page)}` : ''}`;
}

interface Address {
  /** The page's origin and path. Each is '' if the proxy does not send it. */
  readonly origin: string;
  readonly path: string;
}

/** Reads `x-original-url` (ingress-nginx and similar) or `x-forwarded-*` (Traefik, Caddy). */
function originalAddress(request: HttpRequest): Address {
  const whole = /^(https?:\/\/[^/?#]*)(.*)$/i.exec(request.header('x-original-url') ?? '');
  if (whole !== null) return { origin: whole[1] ?? '', path: whole[2] || '/' };
  const path = request.header('x-forwarded-uri') || request.header('x-original-uri') || '';
  const scheme = request.header('x-forwarded-proto') ?? '';
  const host = request.header('x-forwarded-host') ?? '';
  return { origin: path !== '' && scheme !== '' && host !== '' ? `${scheme}://${host}` : '', path };
}
