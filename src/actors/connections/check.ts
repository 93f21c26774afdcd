/** Runs the steps of connecting that need no user. It registers no client, and stores nothing. */
import type { View } from '#http/schema/view.js';
import { reasonOf } from './oauth/failure.js';
import type { OAuthRequests } from './oauth/requests.js';
import type { Authority } from './oauth/types.js';
import type { connectionCheck } from './schemas.js';

export type Check = View<typeof connectionCheck>;

/** Never rejects. */
export async function checkSignIn(
  requests: OAuthRequests,
  redirectUri: string,
): Promise<Pick<Check, 'error' | 'request'>> {
  let found: Pick<Check, 'request'> = {};
  try {
    const authority = await requests.discover();
    found = { request: requestOf(authority) };
    const client = await requests.configuredClient(authority);
    if (client === undefined) requests.requireRegistration(authority, redirectUri);
    return found;
  } catch (error) {
    return { error: reasonOf(error), ...found };
  }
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
