/** The calls of the leader actor: leases and their terms, and the status that replicas publish. */

import type { Party } from '#audit/format/event.js';
import type { Info } from '#http/schema/info.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { Loss } from '#storage/lost-writes.js';
import type { VacuumBlocker } from '#storage/store.js';
import type {
  actorFigures,
  begunTerm,
  endingTerm,
  lease,
  replicaStatus,
  vanishedReplica,
} from './schemas.js';

export type LeaseFacts = Info<typeof lease>;
export type TermFacts = Info<typeof begunTerm>;
export type StepDownRequested = Info<typeof endingTerm>;
export type RejectedFile = NonNullable<ReplicaStatus['rejectedFiles']>[number];
export type ActorFigures = Info<typeof actorFigures>;
export type ReplicaStatus = Info<typeof replicaStatus> & {
  readonly actors?: readonly ActorFigures[];
  /** The settings that it was started with. */
  readonly provisions?: Provisions;
  /** Its policy digests of the last five minutes. Absent in its first five. */
  readonly recentPolicies?: readonly string[];
};
export type VanishedReplica = Info<typeof vanishedReplica>;

/** What a replica was started with, of the things that a policy can need. */
export interface Provisions {
  readonly publicUrl: string | null;
  /** Without a public URL: clients come through a proxy, or the listen address names no host. */
  readonly hasUnreachableLinks: boolean;
  /** Digests of the keys. The first key of each list signs or encrypts. */
  readonly tokenKeys: readonly string[];
  readonly connectionKeys: readonly string[];
  /** An audit sink posts notifications, which have links. */
  readonly notifiesChat: boolean;
}

export interface Replicas {
  /** Sorted by ID. */
  readonly running: readonly ReplicaStatus[];
  /** Those that stopped reporting within the last day without shutting down, the latest first. */
  readonly vanished: readonly VanishedReplica[];
  /** The storage clock. */
  readonly nowMs: number;
}

export interface StepDown {
  readonly lease: string;
  readonly by: Party;
}

/** A replica's status and how long it stays visible. */
export interface PublishStatus {
  readonly status: ReplicaStatus;
  readonly ttlMs: number;
  /** It withdraws its status because of a fatal error, so it still counts as vanished. */
  readonly hasCrashed?: boolean;
}

export const leader = actor(
  'leader',
  { threadIndex: 6 },
  {
    /** Sorted by name. */
    leases: read<void, readonly LeaseFacts[]>(),
    /** One lease's terms, newest first, at most `TERMS_KEPT`. */
    terms: read<string, readonly TermFacts[]>(),
    /** Asks a holder to step down. It returns once the request is stored, and does not wait. */
    stepDown: write<StepDown, StepDownRequested>(),
    replicas: read<void, Replicas>(),
    /** The losses of writes that no operator has accepted, oldest first. */
    losses: read<void, readonly Loss[]>(),
    vacuumBlocker: read<void, VacuumBlocker | null>(),
    /** Stores this replica's status; a lifetime of 0 removes it. */
    publishStatus: write<PublishStatus, null>(),
  },
);
