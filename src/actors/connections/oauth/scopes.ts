/**
 * Chooses the scopes that Halos requests when a user connects to an MCP server: the configured
 * ones, else those of the server's challenge, else all that it advertises. `offline_access` is
 * added if it is offered.
 */
import { type DeclaredServer, SCOPE } from '../settings.js';
import type { Authority } from './types.js';

/** Some authorization servers issue a refresh token only for this scope. */
export const OFFLINE_SCOPE = 'offline_access';

export interface ScopeOffers {
  readonly configured: string | undefined;
  /** The `scope` of the MCP server's challenge. */
  readonly challenge: string | undefined;
  /** The `scopes_supported` of the MCP server's metadata, and of its issuer's. */
  readonly ofServer: readonly string[];
  readonly ofIssuer: readonly string[];
}

export function chooseScope(
  offers: ScopeOffers,
): Required<Pick<Authority, 'scope' | 'scopeSource'>> {
  const { configured, ofServer, ofIssuer } = offers;
  const challenged = offers.challenge?.split(' ').filter((one) => one !== '');
  const scopes = configured?.split(' ') ?? challenged ?? ofServer;
  if (!SCOPE.test(scopes.join(' '))) return { scope: undefined, scopeSource: 'none' };
  const isOffered = [...(challenged ?? []), ...ofServer, ...ofIssuer].includes(OFFLINE_SCOPE);
  const added = isOffered && !scopes.includes(OFFLINE_SCOPE) ? [OFFLINE_SCOPE] : [];
  const discovered = challenged === undefined ? 'metadata' : 'challenge';
  return {
    scope: [...scopes, ...added].join(' '),
    scopeSource: configured === undefined ? discovered : 'configured',
  };
}

/**
 * The request without the `offline_access` that Halos added to a configured scope, if it did. An
 * issuer can advertise that scope, and still deny it to one client.
 */
export function withoutAddedScope(
  authority: Authority,
  { scope }: DeclaredServer,
): Authority | undefined {
  return scope === undefined || scope === authority.scope ? undefined : { ...authority, scope };
}
