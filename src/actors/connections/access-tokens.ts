/**
 * Provides a user’s current OAuth access token for an MCP server, and refreshes it when it is due.
 * The user’s stored login there is a "connection". Its decrypted tokens are its "grant", and its
 * "revision" is an ID that changes whenever the tokens do.
 *
 * A refresh token may work only once, so only one thread of one replica may use it. That thread
 * first takes the connection’s "claim", a short lease in storage, and the others poll meanwhile.
 * Every caller then reads the result back from storage before using it. A refresh is "forced" if
 * the MCP server rejected a token that had not expired. Each HTTP thread has one instance.
 */

import type { ConnectionAccess } from '#client/admissions/connection-types.js';
import { delay } from '#runtime/time/clock.js';
import type { FlowServices } from './connect-flow.js';
import { type ByClaim, connections, renewalErrorOf, type StoredConnection } from './contract.js';
import { isOutdated } from './granted-scopes.js';
import type { Grants } from './grants.js';
import { endsGrant, isRejection, oauthCodeOf, reasonOf } from './oauth/failure.js';
import type { Grant, Issued } from './oauth/types.js';
import type { DeclaredServer } from './settings.js';

/** A refresh's timeout: generous, as giving up may lose a rotated token, but below `CLAIM_MS`. */
const REFRESH_MS = 15_000;
/** How long a call waits for a refresh: without a usable token, and with one that expires soon. */
const WAIT_MS = 8_000;
const WAIT_WITH_TOKEN_MS = 2_000;
/** How often a thread checks on another thread's refresh. */
const POLL_MS = 100;
/** If the MCP server rejects a token this soon after a forced refresh, no new one is tried. */
const FORCED_MS = 10_000;
/** During a storage outage, new tokens are kept in memory for about ten minutes. */
const STORE_ATTEMPTS_MAX = 1_200;
const STORE_RETRY_MS = 500;

interface Refresh {
  readonly declared: DeclaredServer;
  readonly connection: StoredConnection;
  readonly grant: Grant;
  readonly refreshToken: string;
  /** The MCP server has rejected the access token. */
  readonly isForced: boolean;
}

export class AccessTokens {
  /** The refreshes under way, by revision, so that this thread's calls share one attempt. */
  private readonly running = new Map<string, Promise<void>>();

  constructor(
    private readonly grants: Grants,
    private readonly services: FlowServices,
  ) {}

  /**
   * Returns the user's token, or why there is none. Each round reads the connection, and either
   * returns or waits for a refresh. `rejected` is the revision of a token that the MCP server did
   * not accept.
   */
  async obtain(
    user: string,
    declared: DeclaredServer,
    rejected?: string,
  ): Promise<ConnectionAccess> {
    const { ask, clock } = this.services;
    const { name: server, url, proxy } = declared;
    const startMs = clock.monotonicMs();
    let awaitedRevision: string | undefined;
    for (;;) {
      const { items, nowMs } = await ask(connections).ofUser(user);
      const connection = items.find((one) => one.server === server);
      if (connection === undefined) return { status: 'none' };
      const grant = connection.url === url ? this.grants.vault.openGrant(connection) : undefined;
      if (grant === undefined || isOutdated(connection, grant, declared))
        return { status: 'ended' };
      const { revision, pause, forcedAtMs = -Infinity } = connection;
      const { accessToken, refreshToken } = grant;
      const access = { status: 'connected', token: { url, proxy, accessToken, revision } } as const;
      const isForced = revision === rejected;
      const isUsable = !isForced && nowMs < (connection.expiresAtMs ?? Infinity);
      const isDue = isForced || nowMs >= (connection.refreshAtMs ?? Infinity);
      // A token that arrived while this call waited is used even if it is already due again.
      const isReplaced = awaitedRevision !== undefined && revision !== awaitedRevision;
      if (!isDue || (isUsable && isReplaced)) return access;
      if (refreshToken === undefined) {
        if (isUsable) return access;
        const cause = isForced ? 'rejected' : 'expired';
        await ask(connections).end({ user, server, revision, cause });
        return { status: 'ended' };
      }
      if (isForced && nowMs < forcedAtMs + FORCED_MS) return { status: 'rejected' };
      const leftMs = startMs + (isUsable ? WAIT_WITH_TOKEN_MS : WAIT_MS) - clock.monotonicMs();
      // Give up if the time is over, or if refreshes are paused after a failure.
      if (leftMs <= 0 || nowMs < (pause?.untilMs ?? 0)) {
        return isUsable ? access : unavailable(connection);
      }
      awaitedRevision = revision;
      const isClaimed = nowMs < (connection.claim?.untilMs ?? 0);
      const refresh = { declared, connection, grant, refreshToken, isForced };
      await this.waitAtMost(leftMs, this.joinOrStartRefresh(refresh, isClaimed));
    }
  }

  /**
   * Joins this thread’s attempt, or starts one. If another thread has the claim, it only pauses.
   */
  private joinOrStartRefresh(refresh: Refresh, isClaimed: boolean): Promise<void> {
    const { revision } = refresh.connection;
    return this.running.getOrInsertComputed(revision, () => {
      const work = isClaimed ? delay(this.services.clock, POLL_MS) : this.refresh(refresh);
      return work.finally(() => this.running.delete(revision));
    });
  }

  /** Waits for `work`, but at most `ms`. The work continues after that. */
  private waitAtMost(ms: number, work: Promise<void>): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.services.clock.schedule(resolve, ms);
      void work.then(resolve, reject).finally(() => timer.cancel());
    });
  }

  /** Takes the claim, requests new tokens and stores them. Does nothing if the claim is denied. */
  private async refresh(refresh: Refresh): Promise<void> {
    const { ask, clock } = this.services;
    const { declared, grant, refreshToken, isForced } = refresh;
    const { user, server, revision } = refresh.connection;
    const claimed = { user, server, revision, claim: this.grants.newId() };
    // Counted from before the claim, so that the request cannot outlast it.
    const endMs = clock.monotonicMs() + REFRESH_MS;
    const store = ask(connections);
    const isGranted = await store.claim({ ...claimed, isForced }).catch(async (error: unknown) => {
      // The claim may have been stored nevertheless.
      await store.release({ ...claimed, reason: null });
      throw error;
    });
    if (!isGranted) return;
    const issued = await this.grants
      .withRequests(declared, endMs - clock.monotonicMs(), (requests) =>
        requests.refresh(grant, refreshToken),
      )
      .catch((error: unknown) => this.onFailure(claimed, refresh, error));
    if (issued !== undefined) await this.storeTokens(refresh, issued);
  }

  /**
   * Handles a failed refresh. Only the authorization server's own verdict on the grant ends a
   * connection. Any other rejection could be about the client, such as an expired secret, so later
   * calls try the grant again.
   */
  private async onFailure(claimed: ByClaim, refresh: Refresh, error: unknown): Promise<undefined> {
    const { ask, log } = this.services;
    const { user, server, revision } = claimed;
    const reason = reasonOf(error);
    log.warn({ user, server, reason }, 'A connection could not be refreshed.');
    const { registration: id } = refresh.grant.client;
    // A rejected client is discarded only once, or each retry would also discard its replacement.
    const isNewFailure = renewalErrorOf(refresh.connection) !== reason;
    if (id !== undefined && isNewFailure && oauthCodeOf(error) === 'invalid_client') {
      await ask(connections).register({ id, sealed: null });
    }
    if (endsGrant(error)) {
      await ask(connections).end({ user, server, revision, cause: 'rejected' });
    } else {
      await ask(connections).release({ ...claimed, reason, isRejected: isRejection(error) });
    }
    return undefined;
  }

  /**
   * Stores new tokens, with retries, because the old refresh token may no longer work. If the
   * connection was deleted meanwhile, the new tokens are revoked.
   */
  private async storeTokens({ connection, isForced }: Refresh, issued: Issued): Promise<void> {
    const { ask, clock } = this.services;
    const { user, server, revision } = connection;
    const { grant, expiresAtMs, scope } = issued;
    const sealed = this.grants.vault.sealGrant(connection, grant);
    const next = this.grants.newId();
    for (let attempt = 1; ; attempt += 1) {
      const lifetimeMs = expiresAtMs === undefined ? null : expiresAtMs - clock.monotonicMs();
      const tokens = { revision: next, sealed, lifetimeMs };
      try {
        const refreshed = { user, server, revision, tokens, scope, isForced };
        const result = await ask(connections).refreshed(refreshed);
        if (result === 'deleted') await this.grants.revoke({ ...connection, sealed });
        return;
      } catch (error) {
        if (attempt === STORE_ATTEMPTS_MAX) throw error;
        await delay(clock, STORE_RETRY_MS);
      }
    }
  }
}

function unavailable(connection: StoredConnection): ConnectionAccess {
  const rejection = renewalErrorOf(connection);
  if (rejection !== undefined) {
    return { status: 'unavailable', reason: rejection, renewalRejected: true };
  }
  const reason = connection.pause?.reason ?? 'the refresh has not finished yet';
  return { status: 'unavailable', reason };
}
