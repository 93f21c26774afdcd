/** The paths that a proxy sends to the gateway, in Caddy's notation. */
export const GATEWAY_PATHS = [
  '/v1/messages*',
  '/v1/chat/*',
  '/v1/responses*',
  '/v1/embeddings',
  '/v1/models*',
  '/v1/alpha/*',
  '/mcp/*',
  '/.well-known/oauth-protected-resource/*',
];
