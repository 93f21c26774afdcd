/** The gateways actor's calls, as plain data that crosses threads. */

import type { TemporaryRoles } from '../../../credentials/roles.js';
import type { View } from '../../../http/schema/view.js';
import { actor, broadcast, type Client, read, write } from '../../../runtime/actors/contract.js';
import type { AllowsStale } from '../../../runtime/streams/stream-behavior.js';
import type { ByAdmin } from '../../../writes/idempotency.js';
import type { CreatedCredential } from '../../identity/directory/receipt.js';
import type { gateway } from './schemas.js';

/** Makes a gateway. Names are for people: two gateways may share one. */
export interface CreateGateway extends ByAdmin {
  readonly name: string;
  readonly temporary?: TemporaryRoles;
}

/** The token in the clear, here and never again. */
export interface CreatedGateway {
  readonly id: string;
  readonly name: string;
  readonly token: string;
}

/** Gives a gateway another token at once; the old one works for `overlapSeconds` more. */
export interface RotateGateway extends ByAdmin {
  readonly id: string;
  readonly overlapSeconds: number;
  readonly temporary?: TemporaryRoles;
}

/** The new token in the clear, here and never again. */
export interface RotatedGateway {
  readonly token: string;
}

/** Shuts a gateway out for good. Removing it again changes nothing. */
export interface RemoveGateway extends ByAdmin {
  readonly id: string;
}

/** Since when the gateway is shut out, ms since the Unix epoch on the store's clock. */
export interface RemovedGateway {
  readonly id: string;
  readonly removedAtMs: number;
}

/** Where a gateway stands in the list, whether or not it still is in it. */
export interface GatewayPosition {
  readonly createdAtMs: number;
  readonly id: string;
}

/** A page of all gateways, or of those that are connected and below the newest version. */
export interface ListGateways extends AllowsStale {
  readonly behind: boolean;
  readonly limit: number;
  /** The place of the last one of the page before; absent for the first page. */
  readonly after?: GatewayPosition;
}

/** A gateway as operators see it. */
export type GatewayView = View<typeof gateway>;

/** A page in the order of their making, and the kill list's version that they are held to. */
export interface GatewayList {
  readonly items: readonly GatewayView[];
  /** Where to go on after; absent on the last page. */
  readonly next?: GatewayPosition;
  /** See `ReadView.staleMs`. */
  readonly staleMs?: number;
  readonly epoch: string;
  readonly version: number;
}

/** What one front thread has open for one gateway. */
export interface GatewayStreams {
  readonly gateway: string;
  readonly connections: number;
  /** The least that any of them has acknowledged; 0 while one has acknowledged nothing. */
  readonly ackVersion: number;
}

/**
 * All that one front thread has open, sent about once a second and whenever it becomes nothing;
 * replaces what the same front said before. A front that is silent for `ACK_TTL_MS` has
 * nothing open any more.
 */
export interface GatewayReport {
  /** Any text that no other front thread of the process uses. */
  readonly front: string;
  /** The epoch whose versions are acknowledged: a report of another one is dropped. */
  readonly epoch: string;
  readonly gateways: readonly GatewayStreams[];
}

/**
 * What the actor tells every front thread by itself, in order with its answers: a stream that was
 * opened with a token that does not work any more must be closed. Tokens are named by digest.
 */
export type GatewaysBroadcast =
  /** These ended: removed, rotated away, or at the end of their overlap. */
  | { readonly type: 'ended'; readonly credentials: readonly string[] }
  /**
   * Told once after each start of the actor, since what ended while it was down is in no `ended`:
   * all that work now. A stream with any other is over.
   */
  | { readonly type: 'live'; readonly credentials: readonly string[] };

/** The calls of the gateways actor. */
export const gateways = actor(
  'gateways',
  { place: 3, hints: 'gateways', broadcast: broadcast<GatewaysBroadcast>() },
  {
    /**
     * The token's digest in, the gateway's id out, or `token_unknown`. Whoever opens a stream on
     * the answer must know it by the digest in the same turn, or an `ended` that follows finds
     * nothing to close.
     */
    authenticate: read<string, string>(),
    list: read<ListGateways, GatewayList>(),
    /** What one front thread has open: kept in memory, written with others' in the background. */
    report: read<GatewayReport, true>(),
    /** Gateways with a working token that this user created. */
    createdBy: read<string, readonly CreatedCredential[]>(),
    /** The actor's own: stores first uses and voids lapsed tokens (`creators.ts`). */
    settleTokens: write<void, void>(),
    create: write<CreateGateway, CreatedGateway>({ replaysItself: true }),
    rotate: write<RotateGateway, RotatedGateway>({ replaysItself: true }),
    remove: write<RemoveGateway, RemovedGateway>({ operator: true }),
  },
);

/** The gateways actor, as those see it who ask. */
export type GatewaysClient = Client<typeof gateways>;
