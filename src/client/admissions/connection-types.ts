/**
 * The request and the result of `POST /api/v1/admissions/connection`. With it, a gateway admits a
 * call to an MCP server with `auth: user`, and obtains the user's access token for that server.
 */
import type { Admission, AdmissionRequest } from './admission-types.js';

export const CONNECTION_STATUSES = [
  'connected',
  /** The user has not connected. */
  'none',
  /** The grant has ended, or it was for another URL. */
  'ended',
  /** The MCP server does not accept even a new token. */
  'rejected',
  /** The token could not be refreshed for now. The user is still connected. */
  'unavailable',
  /** The caller acts for no user. */
  'no_user',
  'misconfigured',
] as const;

export interface ConnectionRequest
  extends Pick<
    AdmissionRequest,
    'credential' | 'audience' | 'clientAddress' | 'requireAgent' | 'requirePosture' | 'budgets'
  > {
  readonly server: string;
  /** The `revision` of a token that the MCP server did not accept. */
  readonly rejected?: string | undefined;
  /** Asks only for the status. There is no decision, and no token. */
  readonly statusOnly?: boolean | undefined;
}

export interface UserToken {
  /** The only URL that the token may be sent to. */
  readonly url: string;
  readonly proxy?: string | undefined;
  /** The user's OAuth access token, which is secret. */
  readonly accessToken: string;
  readonly revision: string;
}

export interface ConnectionAccess {
  readonly status: (typeof CONNECTION_STATUSES)[number];
  readonly token?: UserToken;
  /** With `unavailable` and `misconfigured`: a clause for the error message. */
  readonly reason?: string;
  /** With `unavailable`: the issuer rejected the refresh, so the user should connect again. */
  readonly renewalRejected?: boolean;
}

export interface CallerConnection extends ConnectionAccess {
  /** The URL of the page at which the user connects. */
  readonly page: string;
}

export type ConnectionAdmission = Admission & { readonly connection?: CallerConnection };
