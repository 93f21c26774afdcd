/** The findings actor's calls for the secrets and safety stops that gateways have seen. */
import type { Party } from '#audit/format/event.js';
import type { FindingReport } from '#client/secret-findings.js';
import type { KeyPage } from '#http/routes/paging.js';
import type { Info } from '#http/schema/info.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { Fingerprints } from '#secrets/fingerprints.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { finding, RESOLUTIONS } from './schemas.js';

export type Finding = Info<typeof finding>;

export interface NoteFinding extends Omit<FindingReport, 'digest'> {
  /** The finding's ID under each of the server's keys, beginning with the current one. */
  readonly ids: readonly [string, ...string[]];
  readonly sealedFingerprints: string;
  readonly by: Party;
}

export type NoteOutcome = 'new' | 'known' | 'full';

export interface CloseFinding extends ByAdmin {
  readonly id: string;
  readonly resolution: (typeof RESOLUTIONS)[number];
  /** Set for a user who may close only their own findings. */
  readonly ofUser?: string | undefined;
  /** Those of a harmless value. Without them, an open finding is closed, but not marked. */
  readonly fingerprints?: Fingerprints | undefined;
  readonly isForEveryone: boolean;
}

export type UnmarkValue = Pick<CloseFinding, 'id' | 'ofUser' | keyof ByAdmin>;

export interface FingerprintKey {
  readonly key: string;
  /** It changes whenever a value is marked as harmless, or loses its mark. */
  readonly version: string;
}

export type ListFindings = KeyPage & { readonly user?: string | undefined };

/** A conversation that a provider's safety system has stopped. */
export interface SafetyStop {
  readonly user?: string | undefined;
  readonly agent?: string | undefined;
  readonly session?: string | undefined;
  readonly provider?: string | undefined;
  /** The first call that was stopped. */
  readonly requestId: string;
  readonly atMs: number;
}

export interface NoteStop {
  readonly stop: SafetyStop;
  readonly by: Party;
}

export const secretFindings = actor(
  'findings',
  { threadIndex: 3 },
  {
    /** The open findings of all users, or of one. Sorted by ID, which keeps a user's together. */
    list: read<ListFindings, readonly Finding[]>(),
    /** Likewise, the secrets that gateways have hidden, and that no provider has received. */
    listHidden: read<ListFindings, readonly Finding[]>(),
    /** Likewise, the findings whose values were marked as harmless. */
    listHarmless: read<ListFindings, readonly Finding[]>(),
    harmlessFingerprints: read<void, readonly string[]>(),
    sealedFingerprints: read<string, string | null>(),
    fingerprintKey: read<void, FingerprintKey | null>(),
    /** Stores the key unless there is one, and returns the stored key. */
    createFingerprintKey: write<string, FingerprintKey>(),
    /** The safety stops of the 24 hours before the given time, newest first. */
    stops: read<number, readonly SafetyStop[]>(),
    /** Records a safety stop. A conversation's further stops within a day are ignored. */
    noteStop: write<NoteStop, null>(),
    /**
     * Records a finding. It returns `full`, and stores none, if the user has too many open ones.
     */
    note: write<NoteFinding, NoteOutcome>(),
    /** Closes an open finding. As harmless, it also marks the value, which may be a hidden one. */
    close: write<CloseFinding, Finding>(),
    unmark: write<UnmarkValue, Finding>(),
  },
);
