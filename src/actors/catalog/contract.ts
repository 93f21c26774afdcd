/** The calls of the catalog actor, which stores what gateways publish about themselves. */

import type { AdmissionRequest, CallCost, Caller } from '#client/admissions/admission-types.js';
import type { ProcessIdentity } from '#client/process/process-header.js';
import type { RejectedFeature } from '#client/rejected-features.js';
import type { Info } from '#http/schema/info.js';
import type { Difference } from '#policy/changes/difference.js';
import type { PolicyVersions } from '#policy/changes/policy-difference.js';
import type { Setting } from '#policy/changes/settings.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { Idempotency } from '#storage/writes/idempotency.js';
import type {
  catalog,
  priceStatus,
  processPrices,
  publication,
  rejectedFeature,
} from './schemas.js';

/** The problems of one process, or without `host` those of a gateway's last anonymous process. */
export interface HealthReport {
  readonly gateway: string;
  readonly name: string;
  readonly host?: string;
  readonly problem: string | undefined;
  readonly failing: Info<typeof publication>['failing'];
}

/** What a gateway serves. `failing` and `problem` summarize `reports`, which the API omits. */
export interface Catalog extends Info<typeof catalog> {
  readonly reports: readonly HealthReport[];
}

export interface Publish {
  readonly gateway: string;
  readonly identity?: ProcessIdentity | undefined;
  readonly publication: Info<typeof publication>;
}

/** The current settings of a gateway, or of the server on `host`. */
export interface NoteSettings {
  readonly gateway?: string;
  readonly host?: string;
  readonly commit?: string | undefined;
  readonly settings: readonly Setting[];
  /** Keeps a late attempt from replacing a later report. */
  readonly idempotency?: Idempotency | undefined;
}

export interface RecordedPolicy {
  /** The digest of the policy whose changes were last recorded. */
  readonly recorded: string | undefined;
  /** Absent if there is nothing to compare. */
  readonly versions?: PolicyVersions;
}

export interface NotePolicy extends Pick<RecordedPolicy, 'recorded'> {
  readonly digest: string;
  readonly commit: string | null;
  readonly host: string;
  readonly difference: Difference | undefined;
}

export type ProcessPrices = Info<typeof processPrices>;
export type FeatureSummary = Info<typeof rejectedFeature>;

export interface NoteStatus {
  readonly gateway: string;
  readonly identity: ProcessIdentity | undefined;
  readonly prices: Info<typeof priceStatus> | undefined;
  readonly rejected: readonly RejectedFeature[];
}

/** A model call that cost money and was charged to no money budget, with what selected them. */
export interface UnbudgetedCall extends Pick<CallCost, 'model' | 'aliases'> {
  readonly gateway: string;
  readonly caller: Caller;
  readonly prompt: string | undefined;
  /** The budgets that the gateway listed. */
  readonly budgets: NonNullable<AdmissionRequest['budgets']>;
}

export const catalogs = actor(
  'catalog',
  { threadIndex: 3 },
  {
    /** Omits removed gateways. Sorted by gateway ID, which is creation order. */
    list: read<void, readonly Catalog[]>(),
    publish: write<Publish, null>(),
    /** What the policy with this digest must be compared with. */
    recordedPolicy: read<string, RecordedPolicy>(),
    /** Records a policy change. Returns false if another was recorded since `recordedPolicy`. */
    notePolicy: write<NotePolicy, boolean>(),
    noteSettings: write<NoteSettings, null>(),
    noteStatus: write<NoteStatus, null>(),
    /** Lists the price status of each running gateway process that uses the price catalog. */
    prices: read<void, readonly ProcessPrices[]>(),
    noteUnbudgeted: write<UnbudgetedCall, null>(),
    /** Lists the last day's calls that no money budget covered, newest first. */
    unbudgeted: read<void, readonly UnbudgetedCall[]>(),
    /** Lists the providers' features that gateways rejected, newest first. */
    rejectedFeatures: read<void, readonly FeatureSummary[]>(),
  },
);
