/** The devices actor's calls, as plain data that crosses threads. */

import type { Party } from '../../../audit-format/event.js';
import {
  type ForgetCredentials,
  packAuthentication,
  type StillAllowed,
} from '../../../credentials/auth-cache.js';
import type { TemporaryRoles } from '../../../credentials/roles.js';
import type { View } from '../../../http/schema/view.js';
import { actor, broadcast, type Client, read, write } from '../../../runtime/actors/contract.js';
import type { PrefixPage } from '../../../runtime/collections/key-index.js';
import type { AllowsStale } from '../../../runtime/streams/stream-behavior.js';
import type { ByAdmin, Idempotency } from '../../../writes/idempotency.js';
import type { CreatedCredential } from '../directory/receipt.js';
import type { DEVICE_STATUSES, device, selfEnrollment } from './schemas.js';

/** Who is behind a call that devices and admins may both make. */
export type Caller =
  | { readonly kind: 'admin'; readonly by: Party }
  | { readonly kind: 'device'; readonly credentialDigest: string };

/** Mints a token with which one device may enrol for `user` within `ttlSeconds`. */
export interface MintToken extends ByAdmin {
  readonly user: string;
  readonly ttlSeconds: number;
  /** Set for self-enrollment: the token is redeemed only while the user has fewer devices. */
  readonly maxDevices?: number;
  /** The token expires no later than a temporary administrator's role. */
  readonly temporary?: TemporaryRoles;
}

/** The token in the clear, here and never again; it expires on the store's clock. */
export interface MintedToken {
  readonly token: string;
  readonly expiresAtMs: number;
}

/** Voids the tokens of a user that were minted up to now; the user's devices stay. */
export interface VoidTokens extends ByAdmin {
  readonly user: string;
}

/** Every token of the user minted at or before this time is void. */
export interface VoidedTokens {
  readonly voidedUpToMs: number;
}

/**
 * Redeems a token for a device. The same token again gets the same device, as long as it comes with
 * the same `deviceKey` or `idempotency` and the device has not authenticated; else the code is
 * `enrollment_token_invalid`.
 */
export interface Enroll {
  /** SHA-256 of the token, as `digestOf` makes it. */
  readonly tokenDigest: string;
  readonly name: string;
  readonly platform: string;
  /** base64url of the raw Ed25519 public key; the proof was verified before this is sent. */
  readonly deviceKey?: string;
  readonly idempotency?: Idempotency;
}

/** The device and its credential in the clear, here and never again. */
export interface Enrolled {
  readonly device: DeviceView;
  readonly credential: string;
}

/** Shuts a device out for good. Revoking it again changes nothing, its reason included. */
export interface Revoke extends ByAdmin {
  /** Only if the device belongs to this user. */
  readonly ofUser?: string;
  readonly id: string;
  readonly reason: string;
}

/**
 * Gives a device another credential; the old one works for `overlapSeconds` more. Codes:
 * `rotation_refused` for an old credential, `not_own_device`, `device_revoked`,
 * `credential_in_use`.
 */
export interface Rotate {
  readonly id: string;
  readonly overlapSeconds: number;
  readonly caller: Caller;
  /** The digest of a credential that the caller generated. Otherwise the actor generates one. */
  readonly credentialDigest?: string;
  readonly idempotency?: Idempotency;
}

/**
 * Whether a device may rotate the device with this id. Codes: `device_unknown`, `device_revoked`,
 * `not_own_device`.
 */
export interface MayRotate {
  readonly credentialDigest: string;
  readonly id: string;
}

/** The new credential in the clear, unless the caller generated it. It is never shown again. */
export interface Rotated {
  readonly credential?: string;
}

/** The first authentication of a device whose enrolment could still be asked for again. */
export interface ConfirmFirstUse {
  readonly credentialDigest: string;
}

/** One page of the devices, or of one user's, in the order of their enrolment. */
export interface ListDevices extends AllowsStale {
  readonly limit: number;
  /** Ordinal of the last device of the page before; 0 for the first page. */
  readonly after: number;
  readonly user?: string | undefined;
  /** Compared without regard to case. */
  readonly platform?: string | undefined;
  readonly status?: DeviceStatus | undefined;
  /** The beginning of the name, ID or user, in lowercase. */
  readonly prefix?: string | undefined;
}

/** See `DEVICE_STATUSES`. */
export type DeviceStatus = (typeof DEVICE_STATUSES)[number];

/** A search result. `place` is the `after` of the page that follows it. */
export interface FoundDevice extends Pick<DeviceView, 'id' | 'name'> {
  readonly state: DeviceStatus;
  readonly place: string;
}

/** What the devices actor knows about a user. */
export interface UserStanding {
  readonly state: 'active' | 'deprovisioned' | 'killed';
  readonly provisioned: boolean;
  /** Devices that are not revoked. */
  readonly devices: number;
}

/** See `schemas.ts`. */
export type SelfEnrollment = View<typeof selfEnrollment>;

/** A page, and the history whose ordinals it names: a cursor is good only within its epoch. */
export interface DevicePage {
  readonly items: readonly DeviceView[];
  /** Ordinal to go on after; absent on the last page. */
  readonly next?: number;
  /** See `ReadView.staleMs`. */
  readonly staleMs?: number;
  readonly epoch: string;
}

/** A device as callers see it. */
export type DeviceView = View<typeof device>;

/** Length of `dev_` and a UUID: where a packed answer splits. */
const DEVICE_ID_LENGTH = 40;

/** The answer to `authenticate`. */
export function packAllowed(id: string, user: string, holds: 'once' | 'lasting' = 'once'): string {
  return packAuthentication(id + user, holds);
}

/** The device's id in a packed answer. */
export function allowedId(packed: string): string {
  return packed.slice(1, 1 + DEVICE_ID_LENGTH);
}

/** The device's user in a packed answer. */
export function allowedUser(packed: string): string {
  return packed.slice(1 + DEVICE_ID_LENGTH);
}

/**
 * The calls of the devices actor; they are refused with `problems.ts`, a code of the runtime or
 * of the store. What stops a device or its tokens may use the operators' reserve.
 */
export const devices = actor(
  'devices',
  { place: 0, broadcast: broadcast<ForgetCredentials>() },
  {
    /**
     * The hot path: the credential's digest in; the device's id and user out, as `packAllowed`
     * packs them, or `device_unknown`, `device_revoked` or `device_killed`.
     */
    authenticate: read<string, string>(),
    /** Whether the cached authentications are still valid: see `http/forward-auth/`. */
    stillAllowed: read<void, StillAllowed>({ shared: true }),
    /** Asked before `enroll`: a guess is refused here, and never becomes a write. */
    mayEnroll: read<Enroll, true>(),
    /** Asked before a device's own `rotate`, for the same reason. */
    mayRotate: read<MayRotate, true>(),
    list: read<ListDevices, DevicePage>(),
    get: read<string, DeviceView>(),
    /** By name, then by ID. */
    search: read<PrefixPage, readonly FoundDevice[]>(),
    /** Names of users who have ever enrolled a device. */
    userNames: read<PrefixPage, readonly string[]>(),
    /** In the order of the given names. */
    standingOf: read<readonly string[], readonly UserStanding[]>(),
    counts: read<void, { readonly devices: number; readonly revokedDevices: number }>(),
    selfEnrollment: read<{ user: string; groups: readonly string[] }, SelfEnrollment>(),
    /** How many devices of that user their last deprovisioning ended. */
    endedOf: read<string, number>(),
    /** Whether the user has ever enrolled a device. */
    knows: read<string, boolean>(),
    /** Working devices whose enrollment token or credential this user created. */
    createdBy: read<string, readonly CreatedCredential[]>(),
    /** Users with devices whom no directory service has. */
    unprovisioned: read<void, readonly string[]>(),
    mintToken: write<MintToken, MintedToken>({ replaysItself: true }),
    voidTokens: write<VoidTokens, VoidedTokens>({ operator: true }),
    enroll: write<Enroll, Enrolled>({ replaysItself: true }),
    revoke: write<Revoke, DeviceView>({ operator: true, revokes: true }),
    rotate: write<Rotate, Rotated>({ revokes: true, replaysItself: true }),
    /** The actor's own: see `Device.unconfirmed`. */
    confirmFirstUse: write<ConfirmFirstUse, string>(),
    /** The actor's own: see `generations.ts`. Answers how many devices were revoked. */
    revokeEnded: write<void, number>(),
  },
);

/** The devices actor, as those see it who ask. */
export type DevicesClient = Client<typeof devices>;
