/**
 * The calls of the kill-list actor. A kill blocks a target, such as a user or a model, on every
 * replica and gateway until it is lifted or expires. Each change increases the list's version,
 * which gateways acknowledge.
 */
import type { Info } from '#http/schema/info.js';
import type { Members } from '#policy/files/teams-file.js';
import { actor, broadcast, type Client, read, write } from '#runtime/actors/contract.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { killCause, killEntry } from './schemas.js';

export interface KillTarget {
  /** A lowercase word, such as `agent`. Device authentication enforces `device` and `user`. */
  readonly kind: string;
  readonly id: string;
}

/** An active kill, as its longest cause describes it. Only responses have `causes`. */
export type KillEntry = Info<typeof killEntry>;
export type KillCause = Info<typeof killCause>;

export type CauseType = KillCause['type'];
export type Cause = Omit<KillCause, 'type'>;

export interface Deactivation extends Cause {
  /** The address that was blocked. The kill also covers the names that are linked to it. */
  readonly address: string;
  /** The SCIM user. Null if only the entry is known, which then names the user in its reason. */
  readonly scimId: string | null;
}

/** Why one name is killed (`causes.ts`). */
export interface Causes {
  readonly administrator: Cause | null;
  readonly deactivations: readonly Deactivation[];
  /** Whether the deactivations have outlasted an administrator's kill. */
  readonly isRemainder: boolean;
}

/** Creates an administrator's kill or changes its expiration. A new reason alone has no effect. */
export interface Kill extends KillTarget, ByAdmin {
  readonly reason: string;
  readonly expiresAtMs?: number;
  /** With a user's permanent kill, `deactivation` repeats one that a restore has lost. */
  readonly cause?: CauseType;
  /** Whether it replaces an active kill that ends later. By default, that kill stays. */
  readonly mayShorten?: boolean;
  /** A kill that stays is stored again, so that no lift which was sent earlier removes it. */
  readonly confirmsExisting?: boolean;
  /** The list that the caller saw. The call fails if it would shorten a newer kill. */
  readonly seen?: Lift['seen'];
}

/** A kill's result. `entry` is the active kill, which may predate this call. */
export interface Killed {
  readonly epoch: string;
  readonly version: number;
  readonly entry: KillEntry;
  /** Absent in responses that an older release stored for retries. */
  readonly outcome?: 'created' | 'replaced' | 'kept';
  /** The administrator's kill that this call has replaced. */
  readonly replaced?: KillEntry;
}

/** Ends one cause of a kill. It does nothing if the target is not killed. */
export interface Lift extends KillTarget, ByAdmin {
  /** By default, the administrator's kill ends, or else the deactivations; see `lift.ts`. */
  readonly cause?: CauseType;
  /** The list that the caller saw. The lift fails if the target has been killed since. */
  readonly seen?: { readonly epoch: string; readonly version: number };
}

/** The list's version after a lift. */
export interface Lifted {
  readonly epoch: string;
  readonly version: number;
  /**
   * Whether a cause has ended. Absent in responses that an older release stored for
   * retries.
   */
  readonly lifted?: boolean;
  /** The causes for which the target stays killed, if any. */
  readonly remaining?: readonly KillCause[];
  /** Set if the lift had `seen`. */
  readonly checked?: boolean;
}

/** A kill that this replica saw in an earlier epoch, and that the current one lacks. */
export interface KnownKill {
  readonly entry: KillEntry;
  readonly causes: Causes;
  readonly members: Members | undefined;
  readonly epoch: string;
  /** When the replica last confirmed its view of that epoch, by the storage clock. */
  readonly seenAtMs: number;
}

export interface KillListInfo {
  readonly epoch: string;
  /** The number of changes so far. It is the same on every replica. */
  readonly version: number;
  /** The storage time at which the list was confirmed, in ms since the Unix epoch. */
  readonly asOfMs: number;
  readonly entries: readonly KillEntry[];
}

/** The current version, which a reconnecting gateway's version is compared with. */
export interface KillListVersion {
  readonly epoch: string;
  readonly version: number;
  readonly asOfMs: number;
}

/** Sent to every HTTP thread, in order with the actor's responses. */
export type KillListBroadcast =
  /** The changes after `from` up to `version`, oldest first. */
  | (KillListVersion & {
      readonly type: 'changes';
      readonly from: number;
      readonly changes: readonly KillListChange[];
    })
  /** Confirms the version as of `asOfMs`. */
  | (KillListVersion & { readonly type: 'unchanged' });

export type KillListChange =
  | { readonly type: 'kill'; readonly version: number; readonly entry: KillEntry }
  | { readonly type: 'lift'; readonly version: number; readonly target: KillTarget };

/** Kills and lifts may use the queue capacity that is reserved for operators. */
export const killList = actor(
  'kill-list',
  { threadIndex: 2, hints: 'kill-list', broadcast: broadcast<KillListBroadcast>() },
  {
    /** The list's version, after every change that was committed before the call. */
    version: read<void, KillListVersion>(),
    /** The whole list, with every change that was committed before the call. */
    list: read<void, KillListInfo>(),
    /** The kill of the first of these targets that has one. */
    firstOf: read<readonly KillTarget[], KillEntry | null>(),
    /** The addresses of deactivated SCIM users for whose kills the list has no space. */
    unkilledLeavers: read<void, readonly string[]>(),
    kill: write<Kill, Killed>({ operator: true, revokes: true, usesReserve: true }),
    lift: write<Lift, Lifted>({ operator: true }),
    /** Internal: copies each kill of a user to names that the identity has gained since. */
    followRenames: write<void, Lifted>({ operator: true, revokes: true, usesReserve: true }),
    /** Internal: updates the members that are stored with the kills of teams. */
    followTeams: write<void, Lifted>({ operator: true, usesReserve: true }),
    /** Internal: kills the addresses of deactivated SCIM users, and lifts those kills again. */
    followLeavers: write<void, Lifted>({ operator: true, revokes: true, usesReserve: true }),
    /** Internal: repeats the kills that a failover or restore has lost. */
    repeatLost: write<readonly KnownKill[], Lifted>({ operator: true, revokes: true }),
    /** Internal: ends the administrators' kills that have expired by the storage clock. */
    liftExpired: write<void, Lifted>(),
  },
);

export type KillListClient = Client<typeof killList>;
