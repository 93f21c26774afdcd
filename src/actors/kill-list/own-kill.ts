/** Detects that `halo kill` stops the admin token that it runs with. */

import { type Api, ApiError } from '#command-line/api/api.js';
import type { KillTarget } from './contract.js';

/**
 * Whether a kill would stop the caller's token. An API error must not prevent the kill, so it
 * counts as no.
 */
export async function wouldStopOwnToken(api: Api, { kind, id }: KillTarget): Promise<boolean> {
  if (kind !== 'user') return false;
  try {
    const { adminTokens } = await api.call('GET /api/v1/users/{user}', { path: { user: id } });
    if (!adminTokens?.held.length) return false;
    const me = await api.call('GET /api/v1/me');
    return adminTokens.held.some(({ name }) => name === me.name);
  } catch (error) {
    if (error instanceof ApiError) return false;
    throw error;
  }
}

/** Returns a warning if, after the kill, the server rejects the token. */
export async function ownKillWarning(api: Api, { kind }: KillTarget): Promise<string | undefined> {
  if (kind !== 'user') return undefined;
  try {
    await api.call('GET /api/v1/me');
    return undefined;
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    if (error.problem.code !== 'token_holder_killed') return undefined;
    return `this kill has stopped your own admin token. ${error.message}`;
  }
}
