/**
 * Lists connections (users’ OAuth logins at MCP servers) for administrators. Nothing that it
 * returns contains a token.
 */

import { httpProblems } from '#http/problems/problems.js';
import { problemError } from '#runtime/problem.js';
import type { SettingsEnvironment } from '#storage/writes/actor-parts.js';
import {
  type ConnectionPage,
  type ListConnections,
  type ListedConnection,
  PAGE_MAX,
  renewalErrorOf,
  type StoredConnection,
} from './contract.js';
import { excessScopes, isOutdated, scopesIn } from './granted-scopes.js';
import { connectionsFile } from './settings.js';
import { type ConnectionsState, connectionsIn, USER_KIND, userKey } from './state.js';
import type { Vault } from './vault.js';

export class Inventory {
  constructor(
    private readonly environment: SettingsEnvironment,
    private readonly vault: Vault,
  ) {}

  async list(state: ConnectionsState, query: ListConnections): Promise<ConnectionPage> {
    const { store, settings } = this.environment;
    // Without its settings, a replica would report every server as removed.
    if (settings.isAwaited) throw problemError(httpProblems.policy_awaited);
    const { user, server, after = '', limit = PAGE_MAX } = query;
    const documents = await (user === undefined
      ? store.listDocuments(USER_KIND, after, limit)
      : store.documents([userKey(user)]));
    const items = documents
      .flatMap(({ body }) => connectionsIn(body))
      .filter((one) => one.server === (server ?? one.server) && !state.isEnded(one))
      .map((one) => this.describe(one));
    const isFull = user === undefined && documents.length === limit;
    return { items, next: isFull ? documents.at(-1)?.id : undefined };
  }

  /**
   * Describes a connection. It is `retired` if `connections.yaml` no longer has its server at that
   * URL, and `ended` if its tokens are gone, unreadable, cannot be renewed, or were requested for
   * more than the file now declares. `excessScopes` is set if the issuer granted more than was
   * requested.
   */
  private describe(stored: StoredConnection): ListedConnection {
    const { user, server, url, connectedAtMs, sealed, scope } = stored;
    const grant = this.vault.openGrant(stored);
    const requested = scopesIn(grant?.authority.scope);
    const scopes = scope === undefined ? requested : scopesIn(scope);
    const facts = {
      user,
      server,
      host: new URL(url).host,
      connectedAtMs,
      scopes,
      ...(scope === undefined && { scopesAssumed: true }),
    };
    if (sealed === null) return { status: 'ended', ...facts };
    const declared = this.environment.settings.of(connectionsFile).get(server);
    if (declared?.url !== url) return { status: 'retired', ...facts };
    if (grant === undefined || isOutdated(stored, grant, declared))
      return { status: 'ended', ...facts };
    const status = renewalErrorOf(stored) === undefined ? 'connected' : 'ended';
    if (declared.scope === undefined) return { status, ...facts };
    const excess = excessScopes(scopes, requested, scopesIn(declared.scope));
    return { status, ...facts, ...(excess.length > 0 && { excessScopes: excess }) };
  }
}
