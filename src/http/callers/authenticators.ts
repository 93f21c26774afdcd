/** Bearer authentication: one authenticator per caller kind, tried in the order a route lists. */

import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import type { Route, RouteCaller, UsageCaller } from '../routes/route.js';
import { type AdminTokens, bearerCredential } from './authorization.js';
import { type BearerKind, isRole, requireRole } from './caller-kinds.js';
import { TokenUnknown } from './failed-attempts.js';

/** A caller, and the monotonic time of the state that identified it; 0 if that never goes stale. */
export interface Authenticated<Caller extends RouteCaller = RouteCaller> {
  readonly caller: Caller;
  readonly freshSinceMs: number;
}

/**
 * The caller, or a lookup that the pipeline runs once the request has passed validation. For a
 * route that accepts gzip, it runs before the body is decompressed.
 */
export type Authentication = RouteCaller | (() => Promise<Authenticated>);

export interface BearerAuthenticator {
  /**
   * Identifies the caller. Returns undefined for a credential of another kind, and throws for an
   * invalid one of this kind.
   */
  authenticate(credential: string, route: Route): Authentication | undefined;
  /**
   * Checks that the caller still has access, and rejects if not. Returns undefined if there is
   * nothing to look up.
   */
  confirm?(caller: RouteCaller, route: Route): Promise<void> | undefined;
  /** Maps a handler's error to the error to respond with. */
  handlerFailed?(caller: RouteCaller, error: unknown): unknown;
}

/** A program's authenticators, for the kinds of caller that it has. `admin` serves every role. */
export type BearerAuthenticators = Partial<Record<BearerKind | 'admin', BearerAuthenticator>>;

export function authenticateBearer(
  authenticators: BearerAuthenticators,
  authorization: string,
  route: Route,
): Authentication {
  const credential = bearerCredential(authorization);
  if (credential === undefined) throw new HttpProblem(httpProblems.credential_missing);
  for (const kind of route.callers) {
    const authenticator = authenticators[isRole(kind) ? 'admin' : (kind as BearerKind)];
    const found = authenticator?.authenticate(credential, route);
    if (found !== undefined) return found;
  }
  throw new HttpProblem(httpProblems.token_unknown);
}

/** Rejects unless the credential is valid now, even if the route's handler would check it later. */
export async function verifyBearer(
  authenticators: BearerAuthenticators,
  authorization: string,
  { verifiesGatewayToken, verifiesDeviceCredential, ...route }: Route,
): Promise<void> {
  const found = authenticateBearer(authenticators, authorization, route);
  const caller = typeof found === 'function' ? (await found()).caller : found;
  await authenticators.admin?.confirm?.(caller, route);
}

export function adminAuthenticator(tokens: () => AdminTokens): BearerAuthenticator {
  return {
    authenticate: (credential, { callers }) => {
      const token = tokens().of(credential);
      if (token === undefined) return undefined;
      const { name, role = 'admin', holder } = token;
      requireRole([role], callers.find(isRole));
      return { kind: 'admin', name, role, ...(holder && { holder }) };
    },
  };
}

/**
 * Authenticates SCIM tokens. Their failures have their own rate limit, so that a client with an old
 * token cannot lock out administrators.
 */
export function scimAuthenticator(tokens: () => AdminTokens): BearerAuthenticator {
  return {
    authenticate: (credential, { method }) => {
      const token = tokens().of(credential);
      if (token === undefined) throw new TokenUnknown('scim');
      requireRole([token.role ?? 'admin'], method === 'GET' ? 'viewer' : 'admin');
      return { kind: 'scim', name: token.name };
    },
  };
}

/**
 * Authenticates the token with which a device's agents report usage. `admit` returns null for an
 * invalid token, and rejects if its device may no longer report.
 */
export function usageAuthenticator(
  admit: (token: string) => Promise<UsageCaller | null>,
): BearerAuthenticator {
  return {
    authenticate: (token) => {
      // A client may send another collector's credential, which must not lock out administrators.
      if (!token.startsWith('halo_usage_')) throw new TokenUnknown('agent');
      return async () => {
        const caller = await admit(token);
        if (caller === null) throw new TokenUnknown('agent');
        return { caller, freshSinceMs: 0 };
      };
    },
  };
}
