/** `--public-url`: the server's address, which several modules put into links and tokens. */
import { UsageError } from '../program/exit-codes.js';
import type { GivenOptions, OptionSpec } from './option-table.js';
import { isLoopback } from './option-values.js';

/** The help lists the option with those of sign-in, which requires it. */
export const SIGN_IN_GROUP = 'Single sign-on (OIDC):';

export const PUBLIC_URL_OPTION = {
  name: 'public-url',
  value: 'URL',
  group: SIGN_IN_GROUP,
  help: 'URL at which browsers reach this server, such as https://halo.example.com',
} as const satisfies OptionSpec<string>;

/** Returns the origin, or null if the option is not given. */
export function readPublicUrl(given: GivenOptions<'public-url'>): string | null {
  const text = given.text('public-url');
  if (text === undefined) return null;
  const url = parseHttpsUrl(given.origin('public-url'), text, 'https://halo.example.com');
  if (url.pathname === '/' && url.search === '' && url.hash === '') return url.origin;
  throw new UsageError(`${given.origin('public-url')} must not have a path: use ${url.origin}`);
}

/** Requires https, or http on loopback. The error omits the URL, which could hold a password. */
export function parseHttpsUrl(origin: string, text: string, example: string): URL {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  const isSafe =
    url?.protocol === 'https:' || (url?.protocol === 'http:' && isLoopback(url.hostname));
  if (url !== undefined && isSafe && url.username === '' && url.password === '') return url;
  throw new UsageError(
    `${origin} must be a URL such as ${example}; http is allowed only on this machine, for ` +
      'testing',
  );
}
