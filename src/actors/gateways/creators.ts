/**
 * Gateway tokens that users created, in a session or with an admin token that is named after them.
 * A token that was never used is void once its creator is deprovisioned or their temporary admin
 * role expires. A token in use keeps working, because voiding it would stop a gateway; the
 * deprovisioning receipt lists it.
 */

import { linksView } from '#identity/bindings/shared-views.js';
import type { LinkedNames } from '#identity/bindings/state.js';
import type { Followed } from '#runtime/streams/followed.js';
import type { Views } from '#storage/writes/storage-types.js';
import type { CreatedCredential } from '../directory/receipt.js';
import { currentNameOf, wasDeprovisionedSince } from '../directory/user-block.js';
import { type DirectoryState, directoryView, userIn } from '../directory/views/state.js';
import type { CreateGateway } from './contract.js';
import { type Gateway, GatewaysState, type TokenCreator } from './views/state.js';

export class GatewaysWithCreators extends GatewaysState {
  readonly directory: Followed<DirectoryState>;
  readonly bindings: Followed<LinkedNames>;
  /**
   * Digests of tokens first used on this replica. `settleTokens` stores their `used` status later.
   */
  readonly firstUses = new Set<string>();

  constructor(views: Views) {
    super();
    this.directory = views.use(directoryView);
    this.bindings = views.use(linksView);
  }

  /** Whether a user created the current token and it is not known to have authenticated. */
  isUnused({ creator, digest }: Gateway): boolean {
    return creator?.status === 'unused' && !this.firstUses.has(digest);
  }

  /**
   * Whether the token is unused, and its creator was deprovisioned or their temporary role ended.
   */
  hasLapsed(gateway: Gateway, nowMs: number): boolean {
    const { creator } = gateway;
    if (creator === undefined || !this.isUnused(gateway)) return false;
    return (
      wasDeprovisionedSince(this.directory.get(creator.user), creator.generation) ||
      nowMs >= (creator.useByMs ?? Number.POSITIVE_INFINITY)
    );
  }

  /** Whether the token before the last rotation was unused too, and has lapsed with the new one. */
  hasPreviousLapsed(gateway: Gateway, nowMs: number): boolean {
    const { replacesUnused = false, status } = gateway.creator ?? {};
    return replacesUnused && (status === 'void' || this.hasLapsed(gateway, nowMs));
  }

  /** Marks the gateway's current token as used. Returns false instead if it has lapsed. */
  use(gateway: Gateway, nowMs: number): boolean {
    if (gateway.creator?.status !== 'unused') return true;
    if (this.hasLapsed(gateway, nowMs)) return false;
    this.firstUses.add(gateway.digest);
    return true;
  }

  /** Gateways whose token must be stored as `used` or `void`. Also prunes `firstUses`. */
  unsettled(nowMs: number): readonly Gateway[] {
    for (const digest of this.firstUses) {
      if (this.byDigest.get(digest)?.creator?.status !== 'unused') this.firstUses.delete(digest);
    }
    return [...this.byId.values()].filter(
      (gateway) => this.firstUses.has(gateway.digest) || this.hasLapsed(gateway, nowMs),
    );
  }

  /** Gateways with a working token that this user created. */
  createdBy(user: string, nowMs: number): readonly CreatedCredential[] {
    return [...this.byId.values()]
      .filter(({ creator }) => creator?.user === user && creator.status !== 'void')
      .filter((gateway) => !this.hasLapsed(gateway, nowMs))
      .map(({ id, name }) => ({ kind: 'gateway', id, name }));
  }

  /** The creator to store with a new gateway token; undefined for an unnamed admin token. */
  creatorOf({ by, temporary, holder }: Omit<CreateGateway, 'name'>): TokenCreator | undefined {
    const user = by.type === 'user' ? by.id : holder && currentNameOf(this, holder);
    if (user === undefined) return undefined;
    return {
      user,
      generation: userIn(this.directory, user).generation,
      useByMs: temporary?.adminUntilMs ?? null,
      status: 'unused',
      ...(holder !== undefined && { isTokenHolder: true }),
    };
  }
}
