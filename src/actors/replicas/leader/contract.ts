/** The leader actor's calls, as plain data that crosses threads. */
import type { Party } from '../../../audit-format/event.js';
import type { View } from '../../../http/schema/view.js';
import { actor, read, write } from '../../../runtime/actors/contract.js';
import type { begunTerm, endingTerm, lease, replicaStatus } from './schemas.js';

/** See `schemas.ts`. */
export type LeaseFacts = View<typeof lease>;
export type TermFacts = View<typeof begunTerm>;
export type StepDownRequested = View<typeof endingTerm>;
export type ReplicaStatus = View<typeof replicaStatus>;

/** Asks whoever has the lease to give it back. */
export interface StepDown {
  readonly lease: string;
  readonly by: Party;
}

/** A replica's status and how long it stays visible. */
export interface PublishStatus {
  readonly status: ReplicaStatus;
  readonly ttlMs: number;
}

/** The calls of the leader actor. */
export const leader = actor(
  'leader',
  { place: 6 },
  {
    /** In the order of their names. */
    leases: read<void, readonly LeaseFacts[]>(),
    /** Of one lease: newest first, `TERMS_KEPT` at most. */
    terms: read<string, readonly TermFacts[]>(),
    /** Answered when it is asked for; the holder ends its term when it hears of it. */
    stepDown: write<StepDown, StepDownRequested>(),
    /** The unexpired status documents of all replicas, by ID. */
    replicas: read<void, readonly ReplicaStatus[]>(),
    /** Stores this replica's status; a lifetime of 0 removes it. */
    publishStatus: write<PublishStatus, null>(),
  },
);
