/** The parameters that tell an authorization server what a token is for. */
import { OFFLINE_SCOPE } from './scopes.js';
import type { Authority } from './types.js';

const GOOGLE_HOST = 'accounts.google.com';

type Parameters = Record<string, string>;

export function authorizationParameters(authority: Authority): Parameters {
  const { resource, scope } = authority;
  return {
    ...(resource && { resource }),
    ...(scope && { scope }),
    ...offlineParameters(authority),
  };
}

/**
 * Returns the parameters of a token request. Only Entra ID gets `scope`: without it, Entra ID can
 * take a refresh for a request of a token for the client itself. Other servers could reject it,
 * because the user may have granted less.
 */
export function tokenParameters({ resource, scope, isEntra }: Authority): Parameters {
  return { ...(resource && { resource }), ...(isEntra && scope && { scope }) };
}

/** The parameters without which this server would issue no refresh token. */
function offlineParameters({ authorizationEndpoint, scope, isEntra }: Authority): Parameters {
  if (new URL(authorizationEndpoint).host === GOOGLE_HOST) {
    return { access_type: 'offline', prompt: 'consent' };
  }
  // Where only administrators may consent, Entra ID stops each user who is prompted for it.
  if (isEntra) return {};
  return scope?.split(' ').includes(OFFLINE_SCOPE) ? { prompt: 'consent' } : {};
}
