/** The paths that a proxy sends to the gateway, in Caddy's notation. */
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

/** For clients that add no `/v1` to Anthropic's base URL. */
export const UNVERSIONED_PATH = '/messages*';

/** The gateway only reports who calls these. */
export const REPORTED_PATHS = MISSING_ROUTES.filter(
  (route) => !route.startsWith('/v1/messages/'),
).map((route) => `${route}*`);

export const GATEWAY_PATHS = [...SERVED_PATHS, UNVERSIONED_PATH, ...REPORTED_PATHS];
