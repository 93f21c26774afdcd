/** OAuth endpoint paths and the identifiers of RFC 8693, shared by the server and the CLI. */

export const EXCHANGE_GRANT = 'urn:ietf:params:oauth:grant-type:token-exchange';
/** The type of workload tokens. */
export const JWT_TYPE = 'urn:ietf:params:oauth:token-type:jwt';
/** The type of Halos tokens. */
export const ACCESS_TOKEN_TYPE = 'urn:ietf:params:oauth:token-type:access_token';
export const TOKEN_PATH = '/oauth/token';
export const METADATA_PATH = '/.well-known/oauth-authorization-server';
