/** The API errors of signing in and out. */
import { problems } from '#runtime/problem.js';

export const signInProblems = problems({
  identity_provider_missing: {
    status: 404,
    title: 'No identity provider configured',
    detail:
      'No identity provider is configured. Start the server with --public-url, --oidc-issuer, ' +
      '--oidc-client-id and --oidc-client-secret-file.',
    meaning: 'The server was started without an identity provider, so SSO is unavailable.',
    usualCause: 'A server in dev mode. `halo login-link USER` prints a sign-in link.',
  },
  identity_provider_unavailable: {
    status: 502,
    title: 'Identity provider unavailable',
    detail: 'The identity provider is not responding correctly. Existing sessions continue.',
    retryAfterSeconds: 5,
    meaning:
      'The identity provider is unreachable or too slow, or returned a 5xx or an invalid ' +
      'response. Existing sessions continue; the log has the cause.',
    usualCause: 'An outage at the provider, or a wrong host in `--oidc-issuer`.',
  },
  identity_provider_rejected: {
    status: 403,
    title: 'The identity provider rejected the request',
    detail:
      'The identity provider rejected a request from this server. See the server log for the ' +
      'cause.',
    meaning:
      'The identity provider is up and returned a 4xx to Halos. The log has its status and error ' +
      'code. Existing sessions continue.',
    usualCause:
      'A wrong or expired client secret, a wrong path in `--oidc-issuer`, or a client that is ' +
      'disabled or rate-limited at the provider.',
  },
  sign_in_refused: {
    status: 403,
    title: 'Identity provider denied the sign-in',
    detail: 'The identity provider did not sign the user in.',
    meaning: 'The identity provider redirected the browser back without completing the sign-in.',
    usualCause: 'The user canceled, or is not allowed to use this application at the provider.',
  },
  identity_incomplete: {
    status: 403,
    title: 'Identity provider did not identify the user',
    meaning:
      'The user name claim is missing, or is an email address that the provider did not mark as ' +
      'verified.',
    usualCause:
      'A missing scope (`--oidc-scopes`), the wrong claim (`--oidc-user-claim`), or a provider ' +
      'such as Entra that never sends `email_verified` (`--oidc-trust-email`).',
  },
  logout_token_invalid: {
    status: 400,
    title: 'Invalid logout token',
    detail: 'The logout token is missing or invalid.',
    meaning:
      'The token is not a recent logout token that the identity provider issued for this client.',
    usualCause: 'A provider other than the one in `--oidc-issuer`, or clock skew.',
  },
  login_links_off: {
    status: 403,
    title: 'Login links are disabled',
    detail:
      'Login links require a server that runs with --dev, has no identity provider, and ' +
      'listens on loopback or has --sign-in-links.',
    meaning: 'Login links are only for trying Halos on one machine.',
    usualCause: 'The server is not a local dev server. Sign in at /auth/login.',
  },
});
