import type { Party } from '#audit/format/event.js';
import type { View } from '#http/schema/view.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { begunTerm, endingTerm, lease, replicaStatus } from './schemas.js';

export type LeaseFacts = View<typeof lease>;
export type TermFacts = View<typeof begunTerm>;
export type StepDownRequested = View<typeof endingTerm>;
export type ReplicaStatus = View<typeof replicaStatus>;

export interface StepDown {
  readonly lease: string;
  readonly by: Party;
}

/** A replica's status and how long it stays visible. */
export interface PublishStatus {
  readonly status: ReplicaStatus;
  readonly ttlMs: number;
}

export const leader = actor(
  'leader',
  { threadIndex: 6 },
  {
    /** Sorted by name. */
    leases: read<void, readonly LeaseFacts[]>(),
    /** One lease's terms, newest first, at most `TERMS_KEPT`. */
    terms: read<string, readonly TermFacts[]>(),
    /** Returns once the request is stored. The holder steps down asynchronously. */
    stepDown: write<StepDown, StepDownRequested>(),
    /** The unexpired status documents of all replicas, sorted by ID. */
    replicas: read<void, readonly ReplicaStatus[]>(),
    /** Stores this replica's status; a lifetime of 0 removes it. */
    publishStatus: write<PublishStatus, null>(),
  },
);
