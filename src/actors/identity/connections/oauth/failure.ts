/** Describes failed requests without quoting any response, which could contain a token. */

/** Its message is a clause that users and logs may see. */
export class UpstreamError extends Error {}

/** The codes of RFC 6749, 7009, 7591 and 8707, and GitHub's. Any other text is not repeated. */
const OAUTH_CODES = new Set([
  'access_denied',
  'bad_refresh_token',
  'bad_verification_code',
  'incorrect_client_credentials',
  'invalid_client',
  'invalid_client_metadata',
  'invalid_grant',
  'invalid_redirect_uri',
  'invalid_request',
  'invalid_scope',
  'invalid_target',
  'server_error',
  'temporarily_unavailable',
  'unauthorized_client',
  'unsupported_grant_type',
  'unsupported_response_type',
  'unsupported_token_type',
]);

export function oauthCodeOf(error: unknown): string | undefined {
  const code = error instanceof Error && 'error' in error ? String(error.error) : '';
  return OAUTH_CODES.has(code) ? code : undefined;
}

export function reasonOf(error: unknown): string {
  const code = oauthCodeOf(error);
  if (code !== undefined) return `the authorization server returned ${code}`;
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof UpstreamError) return at.message;
    const { status } = (at.cause instanceof Response ? at.cause : at) as { status?: unknown };
    if (typeof status === 'number' && status >= 300) {
      return `the authorization server returned status ${status}`;
    }
  }
  return 'the authorization server sent an invalid response';
}
