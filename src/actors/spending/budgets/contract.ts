/** The budgets actor's calls, as plain data that crosses threads. */
import type { KeyPage } from '../../../http/routes/paging.js';
import type { View } from '../../../http/schema/view.js';
import { actor, read, write } from '../../../runtime/actors/contract.js';
import type { ByAdmin } from '../../../writes/idempotency.js';
import type {
  budget,
  budgetAmount,
  budgetDay,
  budgetHistory,
  budgetSpend,
  openHold,
  usageRecord,
} from './schemas.js';

/** Whose use of what; the subject as the gateway knows it. */
export interface BudgetSubject {
  readonly budget: string;
  readonly subject: string;
}

/** Use of a budget, in its unit. */
export type BudgetAmount = View<typeof budgetAmount>;

/** How a subject stands. Amounts are in the budget's unit. */
export interface BudgetStatus {
  readonly limit: number;
  readonly used: number;
  /** When the oldest use that counts will count no more, ms since the Unix epoch; null: never. */
  readonly resetAtMs: number | null;
}

/** Who asks for something: a gateway, or an administrator in place of one. */
export interface BudgetCaller {
  /** Ids of holds and batches are each asker's own. */
  readonly gateway: string;
  /** Digest of its token, where that is to be judged with what it asks for: `token_unknown`. */
  readonly gatewayToken?: string | undefined;
}

/** Asks whether an amount would fit now. */
export interface CheckBudget extends BudgetAmount, Partial<BudgetCaller> {}

/** Whether an amount would fit now. */
export interface CheckedBudget extends BudgetStatus {
  readonly allowed: boolean;
  /** The store's clock. */
  readonly atMs: number;
  /** As `budgets.yaml` says it. */
  readonly unit: string;
  /** The length of a rolling period; null for others. */
  readonly rollingMs: number | null;
}

/** Names a hold. */
export interface HoldKey extends BudgetCaller {
  readonly id: string;
}

/** Amounts that are charged now and settled later, all of them or none. */
export interface MakeHold extends HoldKey {
  readonly items: readonly (BudgetAmount & { readonly unit?: string | null | undefined })[];
  readonly ttlMs: number;
}

/** A hold that was refused changed nothing. */
export type MadeHold =
  | { readonly allowed: true; readonly expiresAtMs: number }
  | { readonly allowed: false; readonly refusedBy: readonly (BudgetSubject & BudgetStatus)[] };

/** Several holds of one asker: each is made or refused by itself. */
export interface MakeHolds extends BudgetCaller {
  readonly holds: readonly Omit<MakeHold, keyof BudgetCaller>[];
}

/** Why one of several holds could not be judged; the others were. */
export const HOLD_PROBLEMS = ['budget_unknown', 'hold_mismatch', 'unit_mismatch'] as const;
export type HoldProblem = (typeof HOLD_PROBLEMS)[number];

/** What became of one of several holds. */
export type OneMadeHold = { readonly id: string } & (
  | MadeHold
  | { readonly allowed: false; readonly problem: HoldProblem }
);

/** `items` as `heldItems` has answered them: they say which rows to lock. */
export interface ReleaseHold extends HoldKey {
  readonly items: readonly BudgetSubject[];
}

/** Releases another caller's hold. */
export interface ReleaseAsAdmin extends ReleaseHold, ByAdmin {
  readonly reason: string;
}

/** A hold with its unsettled items. */
export type OpenHold = Omit<View<typeof openHold>, 'gatewayName'> & {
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

/** `next` is the last hold that was examined, unless all were. */
export interface HoldPage {
  readonly items: readonly OpenHold[];
  readonly next?: HoldKey;
}

/** Batches whose response the gateway has received, and which it will not send again. */
export interface AcknowledgeUsage extends BudgetCaller {
  readonly batchIds: readonly string[];
}

/** Deletes the `total` counters of those subjects that have been idle for that long. */
export interface PurgeCounters extends ByAdmin {
  readonly budget: string;
  readonly subjects: readonly string[];
  readonly idleDays: number;
  readonly reason: string;
}

/** Numbers of subjects, and the last one that was examined. */
export interface PurgedCounters {
  readonly purged: number;
  readonly kept: number;
  readonly last: string;
}

/** One use, after it happened; `atMs` by the gateway's clock. */
export type UsageRecord = Omit<View<typeof usageRecord>, 'hold'> & { readonly hold?: string };

/** Uses that count once, however often and to whichever replica they are sent. */
export interface AddUsage extends BudgetCaller {
  readonly batchId: string;
  /** Null: there was no record in that place that could be read. */
  readonly records: readonly (UsageRecord | null)[];
}

/** Why a record did not count; the others of its batch do. */
export const USAGE_ERROR_CODES = ['record_invalid', 'budget_unknown', 'time_out_of_range'] as const;
export type UsageErrorCode = (typeof USAGE_ERROR_CODES)[number];

/** What became of a batch; what is not refused is counted. */
export interface AddedUsage {
  /** False: it was counted before. */
  readonly applied: boolean;
  /** Ids of holds that were settled after their expiry. */
  readonly late: readonly string[];
  readonly refused: readonly { readonly index: number; readonly code: UsageErrorCode }[];
}

/** What an administrator does to one subject. */
export interface AdminBudgetChange extends BudgetSubject, ByAdmin {}

/** Another limit for one subject, until then or until it is removed. */
export interface SetLimit extends AdminBudgetChange {
  readonly limit: number;
  readonly untilMs?: number;
  readonly reason: string;
}

/** A limit of a subject's own, and who set it why. */
export interface LimitOverride {
  readonly limit: number;
  readonly untilMs: number | null;
  readonly reason: string;
  readonly by: string;
  readonly atMs: number;
  /** The override that applies when this one expires. */
  readonly revertsTo?: Pick<LimitOverride, 'limit' | 'untilMs'>;
}

/** Corrects what is counted: up in the slot of now, down from the newest slot on. */
export interface AdjustUsage extends AdminBudgetChange {
  readonly amount: number;
  readonly reason: string;
}

/** A budget as `budgets.yaml` has it. */
export type BudgetView = View<typeof budget>;

/** Use within one slot, of which `held` was charged by holds that are not settled. */
export interface SlotView {
  /** Null: it has no beginning, or no end. */
  readonly fromMs: number | null;
  readonly untilMs: number | null;
  readonly used: number;
  readonly held: number;
}

/** All that there is to say of one subject. */
export interface SubjectView extends BudgetStatus {
  readonly subject: string;
  readonly held: number;
  readonly own: LimitOverride | null;
  /** Those that count, newest first. */
  readonly slots: readonly SlotView[];
}

/** A page of the subjects of a budget, by their names. */
export interface ListSubjects extends KeyPage {
  readonly budget: string;
}

/** A subject's position in a ranking by usage. */
export type RankedSubject = View<typeof budgetSpend>['top'][number];

/** A page of the subjects of a budget, highest usage first. */
export interface RankSubjects {
  readonly budget: string;
  readonly limit: number;
  readonly after?: Pick<RankedSubject, 'used' | 'subject'> | undefined;
}

/** A budget's totals, and the subjects at or near their limit. */
export interface BudgetSummary extends View<typeof budgetSpend> {
  readonly exhausted: { readonly count: number; readonly first: readonly string[] };
  readonly nearlyExhausted: BudgetSummary['exhausted'];
}

/** How long daily totals are kept, and the most that one call returns. */
export const HISTORY_DAYS = 95;

/** Requests daily totals; both dates are included. Without `subject`, those of all subjects. */
export interface ReadHistory {
  readonly budget: string;
  readonly subject?: string | undefined;
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** See `schemas.ts`. */
export type BudgetDay = View<typeof budgetDay>;

/** The calls of the budgets actor; `budget_unknown` for a name that no policy has. */
export const budgets = actor(
  'budgets',
  { place: 3 },
  {
    /** A reading: nothing is reserved. */
    check: read<CheckBudget, CheckedBudget>(),
    list: read<void, readonly BudgetView[]>(),
    subjects: read<ListSubjects, readonly SubjectView[]>(),
    explain: read<BudgetSubject, SubjectView>(),
    /** `rankedAs` is the usage by which a subject was ranked, which may be a few seconds old. */
    ranked: read<RankSubjects, readonly (SubjectView & { readonly rankedAs: number })[]>(),
    /** Subjects whose names begin with `prefix`, in the same letter case. */
    findSubjects: read<ListSubjects & { readonly prefix: string }, readonly SubjectView[]>(),
    summaries: read<void, readonly BudgetSummary[]>(),
    history: read<ReadHistory, View<typeof budgetHistory>>(),
    hold: write<MakeHold, MadeHold>(),
    /** In their order. */
    holdEach: write<MakeHolds, readonly OneMadeHold[]>(),
    /** Whose use a hold has charged; empty for one that is not known. */
    heldItems: read<HoldKey, readonly BudgetSubject[]>(),
    /** Whether there was anything to give back; null: `items` are others. See `release.ts`. */
    release: write<ReleaseHold, boolean | null>(),
    addUsage: write<AddUsage, AddedUsage>(),
    /** Returns how many batches will expire early. */
    acknowledgeUsage: write<AcknowledgeUsage, number>(),
    openHolds: read<ListHolds, HoldPage>(),
    releaseAsAdmin: write<ReleaseAsAdmin, OpenHold['items']>(),
    /** Also for a budget that the policy no longer has. */
    subjectNames: read<ListSubjects, readonly string[]>(),
    purge: write<PurgeCounters, PurgedCounters>(),
    setLimit: write<SetLimit, SubjectView>({ operator: true }),
    removeLimit: write<AdminBudgetChange, SubjectView>({ operator: true }),
    adjust: write<AdjustUsage, { readonly applied: number; readonly used: number }>({
      operator: true,
    }),
  },
);
