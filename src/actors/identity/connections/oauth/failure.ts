/** Describes failed requests without quoting any response, which could contain a token. */

/** Its message is a clause that users and logs may see. */
export class UpstreamError extends Error {}

/** The code of RFC 6749, GitHub's, and Slack's. */
const GRANT_CODES = [
  'invalid_grant',
  'bad_refresh_token',
  'invalid_refresh_token',
  'token_revoked',
];

/** The codes of RFC 6749, 7009, 7591 and 8707, GitHub's and Slack's. No other text is quoted. */
const OAUTH_CODES = new Set([
  ...GRANT_CODES,
  'access_denied',
  'bad_client_secret',
  'bad_verification_code',
  'incorrect_client_credentials',
  'invalid_client',
  'invalid_client_metadata',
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

/** Whether the authorization server has declared the refresh token invalid. */
export function endsGrant(error: unknown): boolean {
  return GRANT_CODES.includes(oauthCodeOf(error) ?? '');
}

export function reasonOf(error: unknown): string {
  const code = oauthCodeOf(error);
  if (code !== undefined) return `the authorization server returned ${code}`;
  const status = statusOf(error);
  if (status !== undefined) return `the authorization server returned status ${status}`;
  for (let at = error; at instanceof Error; at = at.cause) {
    if (at instanceof UpstreamError) return at.message;
  }
  return 'the authorization server sent an invalid response';
}

/** The 4xx status of the response that caused one of the library's errors. */
export function statusOf(error: unknown): number | undefined {
  for (let at = error; at instanceof Error; at = at.cause) {
    const { status } = (at.cause instanceof Response ? at.cause : at) as { status?: unknown };
    if (typeof status === 'number' && status >= 400) return status;
  }
  return undefined;
}
