/**
 * The stored state and the calls of the releases actor. `actor.ts` defines release, trial and run.
 */

import type { ReleaseConfig, Variant } from '#client/releases/assignment.js';
import type { Info } from '#http/schema/info.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { UnderTerm } from '#runtime/leases/lease.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { historyEntry, interval, trial, trialDetails, verdict } from './schemas.js';
import type { MetricSpec, ReleaseSpec } from './settings.js';

export type TrialInfo = Info<typeof trial>;
export type TrialDetails = Info<typeof trialDetails>;
export type HistoryEntry = Info<typeof historyEntry>;
export type Interval = Info<typeof interval>;
/** What to do with a run, and why. `intervals` is empty until there is sufficient data. */
export type Verdict = Info<typeof verdict> & { readonly intervals: readonly Interval[] };
export type TrialKind = TrialInfo['kind'];

/** The stored state of an experiment or a rollout. Times are on the storage clock. */
export interface Trial
  extends Pick<
    TrialInfo,
    | 'kind'
    | 'name'
    | 'run'
    | 'state'
    | 'current'
    | 'candidate'
    | 'share'
    | 'step'
    | 'sinceMs'
    | 'reason'
  > {
  readonly metrics: readonly MetricSpec[];
  /** The start of the run, moved forward by each pause. */
  readonly timerFromMs: number;
  /** The runs of earlier steps, which a rollback also kills. */
  readonly earlierRuns: readonly string[];
  readonly hasWaited?: boolean;
  /** The step ended as `probably_worse`: only an approval or a `promote` verdict advances it. */
  readonly isSuspect?: boolean;
  readonly hasProposal?: boolean;
}

/** The stored state of one release. At most one of its trials has an active run. */
export interface Release {
  readonly spec: ReleaseSpec;
  readonly salt: string;
  readonly stable: string;
  /** Values that were rolled back and not restarted since. */
  readonly rejected: readonly string[];
  readonly experiment?: Trial | undefined;
  readonly rollout?: Trial | undefined;
  /** The last hash of each history, so that truncating one is detected. */
  readonly heads: Readonly<Partial<Record<TrialKind, string>>>;
  /** Counts queued jobs, to order them. */
  readonly jobs: number;
}

/** Identifies a trial. Calls fail with `trial_unknown` if it does not exist. */
export interface TrialName {
  readonly kind: TrialKind;
  readonly name: string;
}

export type CommandName = 'approve' | 'pause' | 'resume' | 'restart' | 'rollback';

/** An operator's command to a trial. Codes: `trial_unknown`, `not_waiting`, `trial_inactive`. */
export interface Command extends TrialName, ByAdmin {
  /** The release ID, from `get`. The caller supplies it, because it selects the rows to lock. */
  readonly release: string;
  readonly command: CommandName;
  readonly reason?: string | undefined;
  /** The run and step that the approver reviewed. */
  readonly run?: string;
  readonly step?: number | undefined;
}

/** Stores a release as the leader's `releases.yaml` defines it. Without `spec`, removes it. */
export interface Configure extends UnderTerm {
  readonly release: string;
  readonly spec?: ReleaseSpec | undefined;
}

/** Stores a verdict and acts on it. Does nothing if the run has ended meanwhile. */
export interface Conclude extends UnderTerm {
  readonly release: string;
  readonly run: string;
  readonly verdict: Verdict;
}

/** A gateway whose token the actor verifies. Code: `token_unknown`. */
export interface AsGateway {
  readonly gateway: string;
  readonly gatewayToken?: string | undefined;
}

/** Evaluates one release, or all without `release`. An unknown release is left out. */
export interface Evaluate extends AsGateway {
  readonly release?: string | undefined;
  readonly unit: string;
}

/** A release's values, and the progress of its active run. The numbers are 0 without one. */
export interface Staging {
  readonly config: ReleaseConfig;
  readonly step: number;
  readonly steps: number;
  /** When the step began, moved forward by each pause. */
  readonly sinceMs: number;
}

/** The input of a controller tick. */
export interface Snapshot {
  readonly nowMs: number;
  readonly releases: readonly Release[];
  /** Active runs that are on the kill list. */
  readonly killed: readonly string[];
}

/**
 * `command` and `conclude` can stop a run, so they may use the queue capacity reserved for
 * operators.
 */
export const releases = actor(
  'releases',
  { threadIndex: 5 },
  {
    configs: read<void, readonly ReleaseConfig[]>(),
    evaluate: read<Evaluate, readonly Variant[]>(),
    /** Returns a release's values and progress, or null for an unknown release. */
    staging: read<string, Staging | null>(),
    /** Sorted by name. */
    list: read<TrialKind, readonly TrialInfo[]>(),
    get: read<TrialName, TrialDetails>(),
    snapshot: read<void, Snapshot>(),
    /** Returns the trial as it is afterward. */
    command: write<Command, { readonly trial: Trial }>({ operator: true, usesReserve: true }),
    configure: write<Configure, boolean>({ fenced: true }),
    conclude: write<Conclude, boolean>({ fenced: true, operator: true, usesReserve: true }),
  },
);
