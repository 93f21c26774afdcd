/**
 * Background work on stored connections: deletes and revokes those of deprovisioned users, and
 * encrypts the others with the current key. Every replica does it, and a document's lock decides
 * which one gets the tokens to revoke.
 *
 * A connection is a user’s OAuth login at an MCP server. To "reseal" one is to encrypt its tokens
 * again, after a key rotation.
 */
import type { OutboundClient } from '#http/outbound/client.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { Random } from '#runtime/random.js';
import { backoffMs } from '#runtime/time/backoff.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { StoredDocument } from '#storage/store.js';
import type { SettingsEnvironment } from '#storage/writes/actor-parts.js';
import { connections, PAGE_MAX, type StoredConnection } from './contract.js';
import { Grants } from './grants.js';
import { type ConnectionSettings, NO_CONNECTIONS } from './options.js';
import { connectionsFile } from './settings.js';
import { type ConnectionsState, connectionsIn, USER_KIND, userKey } from './state.js';

/**
 * How often all connections are scanned. A scan also runs at startup, for what happened while no
 * replica of this version was running.
 */
const SCAN_PERIOD_MS = HOUR_MS;
/** The attempts take about an hour together. The tokens are only in memory by then. */
const REVOCATION_ATTEMPTS_MAX = 20;
const REVOCATION_BACKOFF = { backoffMinMs: 1_000, backoffMaxMs: 300_000 };

export interface UpkeepEnvironment extends SettingsEnvironment {
  readonly ask: Ask;
  readonly outbound: OutboundClient;
  readonly clock: Clock;
  readonly random: Random;
  readonly connections?: ConnectionSettings | undefined;
}

export class Upkeep {
  readonly grants: Grants;
  private scan = { afterId: '', dueMs: 0, checked: 0, resealed: 0, unreadable: 0 };
  private isClosed = false;

  constructor(private readonly environment: UpkeepEnvironment) {
    this.grants = new Grants(environment.connections ?? NO_CONNECTIONS, environment);
  }

  /**
   * Does one step: checks the users whose status recently changed (`unchecked`), and then one page
   * of the periodic scan, if that is due. If it rejects, the next step repeats the work.
   */
  async run(state: ConnectionsState): Promise<void> {
    const { store, clock, settings } = this.environment;
    // A revocation must use the declared proxy.
    if (settings.isAwaited) return;
    const users = [...state.unchecked].slice(0, PAGE_MAX);
    if (users.length > 0) {
      for (const user of users) state.unchecked.delete(user);
      try {
        await this.purgeDeprovisioned(state, await store.documents(users.map(userKey)));
      } catch (error) {
        for (const user of users) state.unchecked.add(user);
        throw error;
      }
    }
    if (clock.monotonicMs() >= this.scan.dueMs) await this.scanPage(state);
  }

  close(): void {
    this.isClosed = true;
  }

  private async scanPage(state: ConnectionsState): Promise<void> {
    const { store, clock, log, settings } = this.environment;
    const page = await store.listDocuments(USER_KIND, this.scan.afterId, PAGE_MAX);
    await this.purgeDeprovisioned(state, page);
    const items = page.flatMap(({ body }) => connectionsIn(body));
    await Promise.all(items.filter((one) => !state.isEnded(one)).map((one) => this.reseal(one)));
    this.scan.afterId = page.at(-1)?.id ?? '';
    if (page.length === PAGE_MAX) return;
    const { checked, resealed, unreadable } = this.scan;
    const level = unreadable > 0 ? 'warn' : 'info';
    // An administrator who rotates the key waits for this line, even if no user has connected.
    if (checked > 0 || settings.of(connectionsFile).size > 0) {
      log[level]({ checked, resealed, unreadable }, 'Connections checked.');
    }
    const dueMs = clock.monotonicMs() + SCAN_PERIOD_MS;
    this.scan = { afterId: '', dueMs, checked: 0, resealed: 0, unreadable: 0 };
  }

  private async purgeDeprovisioned(
    state: ConnectionsState,
    page: readonly StoredDocument[],
  ): Promise<void> {
    const purges = page.map(async ({ body }) => {
      const ended = connectionsIn(body).find((one) => state.isEnded(one));
      if (ended === undefined) return;
      const deleted = await this.environment.ask(connections).purge({ user: ended.user });
      for (const one of deleted) void this.revoke(one);
    });
    await Promise.all(purges);
  }

  private async reseal(connection: StoredConnection): Promise<void> {
    const { vault } = this.grants;
    const { user, server, revision } = connection;
    if (connection.sealed === null) return;
    this.scan.checked += 1;
    if (vault.hasCurrentKey(connection)) return;
    const grant = vault.openGrant(connection);
    if (grant === undefined) {
      this.scan.unreadable += 1;
      return;
    }
    const sealed = vault.sealGrant(connection, grant);
    await this.environment.ask(connections).reseal({ user, server, revision, sealed });
    this.scan.resealed += 1;
  }

  /** Revokes deleted tokens at their issuer, with retries. It never rejects. */
  private async revoke(connection: StoredConnection): Promise<void> {
    for (let attempt = 1; attempt <= REVOCATION_ATTEMPTS_MAX && !this.isClosed; attempt += 1) {
      if ((await this.grants.revoke(connection)) !== 'failed') return;
      await delay(this.environment.clock, backoffMs(attempt, REVOCATION_BACKOFF));
    }
  }
}
