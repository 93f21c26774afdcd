/** Runs the steps of connecting that need no user. It registers no client, and stores nothing. */

import type { OutboundClient } from '#http/outbound/client.js';
import type { Info } from '#http/schema/info.js';
import { reasonOf } from './oauth/failure.js';
import type { OAuthRequests } from './oauth/requests.js';
import type { Authority } from './oauth/types.js';
import type { connectionCheck } from './schemas.js';
import type { DeclaredServer } from './settings.js';

export type Check = Info<typeof connectionCheck>;

/** Never rejects. */
export async function checkSignIn(
  requests: OAuthRequests,
  redirectUri: string,
): Promise<Pick<Check, 'error' | 'request'>> {
  let found: Pick<Check, 'request'> = {};
  try {
    await requests.requireEndpoint();
    const authority = await requests.discover();
    found = { request: requestOf(authority) };
    const client = await requests.configuredClient(authority);
    if (client === undefined) requests.requireRegistration(authority, redirectUri);
    return found;
  } catch (error) {
    return { error: reasonOf(error), ...found };
  }
}

/** The server's proxy carries the sign-in, but not the tool calls that follow it. */
export function checkRoute(
  { url, proxy }: DeclaredServer,
  outbound: OutboundClient,
): Pick<Check, 'warning'> {
  if (proxy !== undefined || !outbound.usesProxy(new URL(url))) return {};
  return {
    warning:
      'gateways send tool calls directly, not through HALO_OUTBOUND_PROXY; if they need a proxy, ' +
      'set proxy in connections.yaml',
  };
}

function requestOf(authority: Authority): NonNullable<Check['request']> {
  const { issuer, authorizationEndpoint, tokenEndpoint, resource, scope } = authority;
  return {
    issuer,
    authorizationEndpoint,
    tokenEndpoint,
    ...(resource && { resource }),
    scopes: scope?.split(' ') ?? [],
    scopeSource: authority.scopeSource ?? 'none',
  };
}
