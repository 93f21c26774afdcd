/**
 * The calls of the budgets actor. A gateway reserves a call’s likely cost as a hold, and later
 * settles the hold with the actual usage. Each budget counts separately for each subject, such as a
 * user or a team.
 */

import type { LikelyCost } from '#client/admissions/admission-types.js';
import type { Metering } from '#client/budgets/hold-types.js';
import type { KeyPage } from '#http/routes/paging.js';
import type { Info } from '#http/schema/info.js';
import type { Teams } from '#policy/files/teams-file.js';
import { actor, read, write } from '#runtime/actors/contract.js';
import type { EvidenceEvent } from '#storage/evidence-store.js';
import type { ByAdmin } from '#storage/writes/idempotency.js';
import type { UnconvertedAmount } from './amount-periods.js';
import type { effectiveLimits, storedOverride } from './limit-schemas.js';
import type { LimitOverride, OutdatedLimit } from './overrides.js';
import type {
  addedRaise,
  budget,
  budgetAmount,
  budgetDay,
  budgetHistory,
  budgetSpend,
  openHold,
  usageRecord,
} from './schemas.js';
import type { Budget } from './settings.js';

/** Names a subject in a budget. `subject` is as the gateway sent it, and not yet canonical. */
export interface BudgetSubject {
  readonly budget: string;
  readonly subject: string;
}

/** An amount in the budget's unit. */
export type BudgetAmount = Info<typeof budgetAmount>;

/** A subject's status. Amounts are in the budget's unit. */
export interface BudgetStatus {
  readonly limit: number;
  readonly used: number;
  /**
   * When the oldest counted usage expires or, if the budget is full, when a call fits again, in ms
   * since the Unix epoch. It is null without usage, and for a `total` or per-prompt budget.
   */
  readonly resetAtMs: number | null;
}

/** A gateway, or an administrator acting as one. */
export interface BudgetCaller {
  /** The caller’s ID, which is also the namespace of its hold and batch IDs. */
  readonly gateway: string;
  /** The token's digest. If set, the actor verifies it and may throw `token_unknown`. */
  readonly gatewayToken?: string | undefined;
}

export interface CheckBudget extends BudgetAmount, Partial<BudgetCaller> {}

export interface CheckedBudget extends BudgetStatus {
  readonly allowed: boolean;
  /** The time of the check, on the storage clock. */
  readonly atMs: number;
  readonly unit: string;
  /** The length of a rolling period; null for others. */
  readonly rollingMs: number | null;
}

export interface HoldKey extends BudgetCaller {
  readonly id: string;
}

/** Amounts to charge atomically now and settle later. */
export interface CreateHold extends HoldKey {
  readonly items: readonly (BudgetAmount & { readonly unit?: string | null | undefined })[];
  readonly ttlMs: number;
  /** Lets the hold overdraw its budgets, within the bounds of `BudgetUsage.admits`. */
  readonly metered?: Metering | null | undefined;
  /** Lowers the items' amounts: see `BudgetUsage.amountToHold`. */
  readonly likely?: LikelyCost | undefined;
  /** Whether the caller will retry if only other holds block it. Such a denial is not audited. */
  readonly waits?: boolean;
  /** The prompt that caused the call. Without it, budgets with `per: prompt` count nothing. */
  readonly prompt?: string | undefined;
  /** Asks for `usage` in the result. A retry's result has none. */
  readonly withUsage?: boolean | undefined;
  /** The audit event of the call's decision, committed unless the hold fails with an error. */
  readonly decision?: EvidenceEvent | undefined;
}

/** How much of a subject's limit is spent, without holds. */
export interface SettledUsage extends Omit<BudgetStatus, 'used'> {
  readonly budget: string;
  readonly period: string;
  readonly settled: number;
}

/** The outcome of a hold. A denied hold charges nothing. */
export type HoldResult =
  | {
      readonly allowed: true;
      readonly expiresAtMs: number;
      /**
       * What is held on each budget and subject, in the order of the items. Only a hold with
       * `likely` gets this.
       */
      readonly amounts?: readonly number[];
      readonly usage?: readonly SettledUsage[];
    }
  | { readonly allowed: false; readonly refusedBy: readonly FullSubject[] };

type FullSubject = BudgetSubject & BudgetStatus & { readonly held?: number };

/** Several holds of one caller, each allowed or denied independently. */
export interface CreateHolds extends BudgetCaller {
  readonly holds: readonly Omit<CreateHold, keyof BudgetCaller>[];
}

/** Errors that fail a single hold without failing its batch. */
export const HOLD_PROBLEMS = ['budget_unknown', 'hold_mismatch', 'unit_mismatch'] as const;
export type HoldProblem = (typeof HOLD_PROBLEMS)[number];

export type BatchedHoldResult = { readonly id: string } & (
  | HoldResult
  | { readonly allowed: false; readonly problem: HoldProblem }
);

/** Releases a hold. Its `items` determine which rows to lock, and must come from `heldItems`. */
export interface ReleaseHold extends HoldKey {
  readonly items: readonly BudgetSubject[];
}

/** Releases another caller's hold. */
export interface ReleaseAsAdmin extends ReleaseHold, ByAdmin {
  readonly reason: string;
}

/** A hold with its unsettled items. */
export type OpenHold = Omit<Info<typeof openHold>, 'gatewayName'> & {
  readonly gatewayName: string | undefined;
};

/** A page of the open holds that match all filters. */
export interface ListHolds {
  readonly budget?: string | undefined;
  readonly subject?: string | undefined;
  readonly gateway?: string | undefined;
  readonly expired?: boolean | undefined;
  readonly after?: HoldKey | undefined;
  readonly limit: number;
}

/** A page of open holds. `next` is the last hold that was examined, unless all were. */
export interface HoldPage {
  readonly items: readonly OpenHold[];
  readonly next?: HoldKey;
}

/** Batches whose response the gateway has received, and which it will not send again. */
export interface AcknowledgeUsage extends BudgetCaller {
  readonly batchIds: readonly string[];
}

/** Deletes the `total` counters of those `subjects` that have been idle for `idleDays`. */
export interface PurgeCounters extends ByAdmin {
  readonly budget: string;
  readonly subjects: readonly string[];
  readonly idleDays: number;
  readonly reason: string;
}

/** How many subjects were purged and kept, and the last one that was examined. */
export interface PurgedCounters {
  readonly purged: number;
  readonly kept: number;
  readonly last: string;
}

/** Usage that already occurred. `atMs` is from the gateway's clock. */
export type UsageRecord = Omit<Info<typeof usageRecord>, 'hold'> & { readonly hold?: string };

/** A usage batch. It counts once, even if it is retried on another replica. */
export interface AddUsage extends BudgetCaller {
  readonly batchId: string;
  /** The records, with null for an invalid one, which preserves the indexes of the others. */
  readonly records: readonly (UsageRecord | null)[];
}

/** Errors that reject a single record without failing its batch. */
export const USAGE_ERROR_CODES = ['record_invalid', 'budget_unknown', 'time_out_of_range'] as const;
export type UsageErrorCode = (typeof USAGE_ERROR_CODES)[number];

/** The result of a batch. Every record not listed in `refused` is counted. */
export interface AddedUsage {
  /** Whether this call counted the batch. It is false for a repeated batch. */
  readonly applied: boolean;
  /** IDs of holds that were settled after their expiry. */
  readonly late: readonly string[];
  readonly refused: readonly { readonly index: number; readonly code: UsageErrorCode }[];
}

export interface AdminBudgetChange extends BudgetSubject, ByAdmin {}

/** A limit override. Without `untilMs`, it applies until it is removed. */
export interface SetLimit extends AdminBudgetChange {
  readonly limit: number;
  readonly untilMs?: number;
  readonly reason: string;
  /**
   * Marks the first limit of a new subject. An existing override then stays, so that a repeated
   * request undoes nothing.
   */
  readonly isInitial?: boolean;
  /**
   * Marks an override by a user who may only lower the limit. The budget’s own limit then applies
   * whenever it is lower.
   */
  readonly onlyLowers?: boolean;
  /** The period that the amount is for, if not the budget’s. Null: an audit event has none. */
  readonly period?: string | null | undefined;
}

export interface RemoveLimit extends AdminBudgetChange {
  /** Keeps the overrides that were set after this time. */
  readonly setUntilMs?: number;
}

/**
 * The calls with which an actor changes limits. The API keys actor also changes the key’s record.
 */
export interface LimitWriter {
  setLimit(request: SetLimit): Promise<SubjectInfo>;
  removeLimit(request: AdminBudgetChange): Promise<SubjectInfo>;
}

/** A scan for overrides reads every subject of a budget, and there can be millions. */
const SCAN_MS_MAX = 30_000;

export type StoredOverride = Info<typeof storedOverride>;

export type EffectiveLimits = Info<typeof effectiveLimits>;

/**
 * A user, an agent that acts for no user, an API key, or a team as a whole. A user can have a
 * `device` or `agent`.
 */
export interface LimitedCaller {
  readonly user?: string;
  readonly device?: string;
  readonly agent?: string;
  readonly key?: string;
  readonly team?: string;
  /** A user's devices and agents. Each gets a row in the budgets that count it separately. */
  readonly each?: Readonly<Partial<Record<'device' | 'agent', readonly string[]>>>;
}

export interface ReadLimits {
  readonly callers: readonly LimitedCaller[];
  /** The settings to evaluate, as for a preview. Default: the active ones. */
  readonly under?: { readonly teams: Teams; readonly budgets: ReadonlyMap<string, Budget> };
  /** Overrides to leave out, because the previewed change ends them. */
  readonly ending?: readonly BudgetSubject[];
}

/**
 * Corrects a subject’s usage. A positive amount goes to the current slot, and a negative one
 * reduces slots newest first.
 */
export interface AdjustUsage extends AdminBudgetChange {
  readonly amount: number;
  readonly reason: string;
}

export type BudgetInfo = Info<typeof budget>;

/** Usage within one slot. `held` is the part that unsettled holds charged. */
export interface SlotInfo {
  /** The slot’s start. Like `untilMs`, it is null if the slot is unbounded. */
  readonly fromMs: number | null;
  readonly untilMs: number | null;
  readonly used: number;
  readonly held: number;
}

/** A subject's full status, including its override and slots. */
export interface SubjectInfo extends BudgetStatus {
  readonly subject: string;
  /** The name and owner of a subject that is an API key. */
  readonly label?: string;
  readonly held: number;
  readonly own: LimitOverride | null;
  readonly setFor?: OutdatedLimit;
  readonly isKeyLimit?: boolean;
  /** The raises that `limit` includes. Absent if there are none. */
  readonly raises?: readonly Info<typeof addedRaise>[];
  /** The slots that count toward the limit, newest first. */
  readonly slots: readonly SlotInfo[];
}

/** A page of a budget's subjects, ordered by name. */
export interface ListSubjects extends KeyPage {
  readonly budget: string;
}

/** A subject's position in a ranking by usage. */
export type RankedSubject = Info<typeof budgetSpend>['top'][number];

/** A page of the subjects of a budget, highest usage first. */
export interface RankSubjects {
  readonly budget: string;
  readonly limit: number;
  readonly after?: Pick<RankedSubject, 'used' | 'subject'> | undefined;
}

/** A budget's totals, and the subjects at or near their limit. */
export interface BudgetSummary extends Info<typeof budgetSpend> {
  readonly exhausted: { readonly count: number; readonly first: readonly string[] };
  readonly nearlyExhausted: BudgetSummary['exhausted'];
}

/** The days for which daily totals are kept, and the most days that one call returns. */
export const HISTORY_DAYS = 95;

/**
 * Requests the daily totals of one subject, or of all if `subject` is absent. Both dates are
 * included.
 */
export interface ReadHistory {
  readonly budget: string;
  readonly subject?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

export type BudgetDay = Info<typeof budgetDay>;

/**
 * The budgets actor’s calls. Most throw `budget_unknown` for a budget that the policy does not
 * define.
 */
export const budgets = actor(
  'budgets',
  { threadIndex: 3 },
  {
    /** Returns whether an amount fits, and reserves nothing. */
    check: read<CheckBudget, CheckedBudget>(),
    list: read<void, readonly BudgetInfo[]>(),
    subjects: read<ListSubjects, readonly SubjectInfo[]>(),
    explain: read<BudgetSubject, SubjectInfo>(),
    /**
     * Lists subjects by usage. `rankedAs` is the usage by which one was ranked, possibly in a
     * cached ranking.
     */
    ranked: read<RankSubjects, readonly (SubjectInfo & { readonly rankedAs: number })[]>(),
    /** Subjects whose names begin with `prefix`, in the same letter case. */
    findSubjects: read<ListSubjects & { readonly prefix: string }, readonly SubjectInfo[]>(),
    summaries: read<void, readonly BudgetSummary[]>(),
    /** What each caller may use, in the order of the request. */
    limitsOf: read<ReadLimits, readonly EffectiveLimits[]>(),
    /** The names of the subjects whose own limits need a new amount, for each budget with any. */
    outdatedLimits: read<
      void,
      readonly { readonly budget: string; readonly names: readonly string[] }[]
    >(),
    /** The overrides of these budgets that matter if a name vanishes: see `override-scan.ts`. */
    overrides: read<readonly string[], readonly StoredOverride[]>({ timeoutMs: SCAN_MS_MAX }),
    /** The restricting overrides whose team or budget the active policy does not have. */
    leftoverOverrides: read<void, readonly StoredOverride[]>({ timeoutMs: SCAN_MS_MAX }),
    /** How many granted raises of this budget have not ended. */
    countRaises: read<string, number>(),
    /** The amounts of `budgets.yaml` that a recent change of period left as they were. */
    unconvertedAmounts: read<void, readonly UnconvertedAmount[]>(),
    /** The teams to pass to `noteAmountPeriods`, or null if the loaded amounts are all noted. */
    unnotedAmounts: read<void, readonly BudgetSubject[] | null>(),
    history: read<ReadHistory, Info<typeof budgetHistory>>(),
    hold: write<CreateHold, HoldResult>(),
    /** Creates several holds, and returns their results in request order. */
    holdEach: write<CreateHolds, readonly BatchedHoldResult[]>(),
    /** The budgets and subjects that a hold charged. Empty for an unknown hold. */
    heldItems: read<HoldKey, readonly BudgetSubject[]>(),
    /** Returns whether anything was released, or null if `items` is stale (see `release.ts`). */
    release: write<ReleaseHold, boolean | null>(),
    addUsage: write<AddUsage, AddedUsage>(),
    /** Returns how many batches' deduplication rows will expire early. */
    acknowledgeUsage: write<AcknowledgeUsage, number>(),
    openHolds: read<ListHolds, HoldPage>(),
    releaseAsAdmin: write<ReleaseAsAdmin, OpenHold['items']>(),
    /** Lists the subjects that have a row, also in a budget that the policy no longer has. */
    subjectNames: read<ListSubjects, readonly string[]>(),
    /** Stores the budgets’ periods, unless that has been done: see `first-periods.ts`. */
    noteFirstPeriods: write<void, void>(),
    /**
     * Stores the period for which each amount was written (`amount-periods.ts`), and ends the
     * overrides that would hide these teams' lowered limits.
     */
    noteAmountPeriods: write<readonly BudgetSubject[], void>({ operator: true }),
    purge: write<PurgeCounters, PurgedCounters>(),
    setLimit: write<SetLimit, SubjectInfo>({ operator: true }),
    removeLimit: write<RemoveLimit, SubjectInfo>({ operator: true }),
    adjust: write<AdjustUsage, { readonly applied: number; readonly used: number }>({
      operator: true,
    }),
  },
);
