/**
 * The paths that a reverse proxy sends to the gateway instead of the server, in Caddy's notation.
 * The Caddyfile of `halo init` and the Ingress of `halo chart` both use them.
 */
import { MISSING_ROUTES } from '#client/missing-routes.js';

export const SERVED_PATHS = [
  '/v1/messages*',
  '/v1/chat/*',
  '/v1/responses*',
  '/v1/embeddings',
  '/v1/models*',
  '/v1/alpha/*',
  '/mcp/*',
  '/.well-known/oauth-protected-resource/*',
];

/** The messages route of clients that add no `/v1` to Anthropic's base URL. */
export const UNVERSIONED_PATH = '/messages*';

/** Provider routes that the gateway does not serve. It only reports who calls them. */
export const REPORTED_PATHS = MISSING_ROUTES.filter(
  (route) => !route.startsWith('/v1/messages/'),
).map((route) => `${route}*`);

export const GATEWAY_PATHS = [...SERVED_PATHS, UNVERSIONED_PATH, ...REPORTED_PATHS];
