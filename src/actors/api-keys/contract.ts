import type { KeyPage } from '#http/routes/paging.js';
import type { View } from '#http/schema/view.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { PrefixPage } from '#runtime/collections/key-index.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { CreatedCredential, NamedKey } from '../directory/receipt.js';
import type { apiKey, createdApiKey } from './schemas.js';

export type ApiKey = View<typeof apiKey>;

export interface CreateKey
  extends ByAdmin,
    Pick<ApiKey, 'user' | 'name' | 'audiences' | 'postureExempt'> {
  readonly ttlSeconds: number;
}

export interface RevokeKey extends ByAdmin {
  readonly id: string;
  /** Set for a user who may revoke only their own keys. */
  readonly ofUser?: string | undefined;
}

export interface KnownKey extends ApiKey {
  /** The user's generation when the key was created. */
  readonly generation: number;
  /** Whether `createdBy` is a user or an admin token. */
  readonly creatorType: string;
}

/** On the thread of the devices actor, whose view of the user directory it shares. */
export const apiKeys = actor(
  'api-keys',
  { threadIndex: 0 },
  {
    /**
     * Checks only the key itself; the agents actor checks its user and teams. `allowsExpired` is
     * for rechecks of a call that is already running.
     */
    authenticate: read<{ readonly digest: string; readonly allowsExpired: boolean }, KnownKey>(),
    /** Sorted by ID. Omits keys that are revoked, ended by a deprovisioning or long expired. */
    list: read<
      KeyPage & { readonly user?: string | undefined; readonly search?: string | undefined },
      readonly ApiKey[]
    >(),
    /** Includes keys that no longer work, until new ones replace them. */
    names: read<readonly string[], readonly (readonly [id: string, name: string])[]>(),
    /**
     * Working keys that expire within 14 days and were made to last longer, soonest first. `of`
     * selects the keys that this user has or created.
     */
    expiring: read<{ readonly of?: string | undefined }, readonly ApiKey[]>(),
    /** Users who have a key that is not revoked. */
    userNames: read<PrefixPage, readonly string[]>(),
    /** Working keys that this user created. */
    createdBy: read<string, readonly CreatedCredential[]>(),
    /** Users who have working keys but are not provisioned through SCIM. */
    unprovisioned: read<void, readonly string[]>(),
    /** The keys that the user's last deprovisioning ended. New keys replace those over time. */
    endedOf: read<string, readonly NamedKey[]>(),
    /** The keys that a deprovisioning would end now. */
    heldBy: read<string, readonly NamedKey[]>(),
    create: write<CreateKey, View<typeof createdApiKey>>({ replaysItself: true }),
    revoke: write<RevokeKey, ApiKey>({ operator: true, revokes: true, usesReserve: true }),
  },
);
