/**
 * Carries out an administrator’s change for one user, team or key (a subject of a budget): a limit
 * that overrides the default, or a correction of its usage.
 */

import { httpProblems } from '#http/problems/problems.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { eventTime, SERVER } from '#storage/writes/audit-event-kinds.js';
import type { OrderedWrite } from '#storage/writes/idempotency.js';
import { requireInOrder } from '#storage/writes/object-versions.js';
import { AMOUNT_PERIODS, loweredTeams } from '../amount-periods.js';
import type {
  AdjustUsage,
  BudgetSubject,
  RemoveLimit,
  SetLimit,
  SubjectInfo,
} from '../contract.js';
import { converted, type LimitOverride, type StoredLimit } from '../overrides.js';
import { budgetProblems } from '../problems.js';
import { type Budget, defaultLimit } from '../settings.js';
import type { UsageRow } from '../state.js';
import { resolveSubject } from '../subjects.js';
import type { BudgetWriter } from '../writer.js';

/**
 * Overrides a subject’s limit; repeating it changes nothing. Throws `budget_unknown`,
 * `limit_already_expired` or `validation_failed`.
 */
export function setLimit(writer: BudgetWriter, request: SetLimit): SubjectInfo {
  const { unit, known } = writer;
  const { limit, untilMs = null, by } = request;
  const { budget, subject } = resolveSubject(known, request);
  if (untilMs !== null && untilMs <= unit.nowMs) {
    throw problemError(budgetProblems.limit_already_expired);
  }
  if (budget.per === 'key' && !subject.startsWith('key_')) {
    const detail = 'This budget counts by the ID of an API key, which `halo key list` shows.';
    throw problemError(httpProblems.validation_failed, detail);
  }
  const row = writer.row(budget.name, subject);
  const replaced = row.ownLimit(budget);
  const current = writer.use(budget, subject).base.limit;
  const endMs = untilMs ?? Infinity;
  const endsSooner = endMs < (replaced?.untilMs ?? 0);
  const next = replaced?.revertsTo?.limit ?? defaultLimit(budget, subject, unit.nowMs);
  const prolongsRaise = endMs > (replaced?.untilMs ?? Infinity) && limit > next;
  if (limit > current || (limit === current && endsSooner) || prolongsRaise) {
    requireInOrder(unit, request);
  }
  const period = request.period ?? budget.period;
  const isSame =
    replaced?.limit === limit &&
    replaced.untilMs === untilMs &&
    !replaced.onlyLowers &&
    period === budget.period;
  if (replaced === undefined || !(isSame || request.isInitial)) {
    const reason = unit.evidence.mask('reason', request.reason);
    unit.evidence.record({
      kind: 'budget.limit-set',
      by,
      data: {
        budget: budget.name,
        subject,
        label: budget.keys?.labelOf(subject) ?? null,
        limit,
        unit: budget.unit,
        period: request.period === null ? null : period,
        until: eventTime(untilMs ?? undefined),
        reason: request.reason,
        replaced: replacedLimit(replaced),
      },
    });
    const override = { limit, period, untilMs, reason, by: by.id, atMs: unit.nowMs };
    row.setOverride(request.onlyLowers ? { onlyLowers: true, ...override } : override, budget);
  }
  return writer.use(budget, subject).info();
}

/**
 * Removes a subject’s override, and those that it hides, so that the default limit applies. An API
 * key returns to the limit with which it was created.
 */
export function removeLimit(
  writer: BudgetWriter,
  request: Pick<RemoveLimit, 'budget' | 'subject' | 'by' | 'setUntilMs' | keyof OrderedWrite>,
  /** With `setUntilMs`: only the overrides above this amount end. */
  above?: number,
): SubjectInfo {
  if (!writer.known.has(request.budget) && request.setUntilMs === undefined) {
    const removed = removeLeftover(writer, request);
    if (removed !== undefined) return removed;
  }
  const { budget, subject } = resolveSubject(writer.known, request);
  const row = writer.row(budget.name, subject);
  const record = (removed: LimitOverride, next?: LimitOverride): void =>
    void writer.unit.evidence.record({
      kind: 'budget.limit-removed',
      by: request.by,
      data: {
        budget: budget.name,
        subject,
        label: budget.keys?.labelOf(subject) ?? null,
        limit: next?.limit ?? defaultLimit(budget, subject, writer.unit.nowMs),
        removed: replacedLimit(removed),
      },
    });
  if (request.setUntilMs !== undefined) {
    const [ended] = row.endOverrides(request.setUntilMs, budget, above);
    if (ended !== undefined) record(ended);
    return writer.use(budget, subject).info();
  }
  // An override in another unit does not apply, but the overview reports it until it is removed.
  const removed = row.ownLimit(budget) ?? row.overridesIn(budget)[0];
  const kept = keptByKey(budget, row);
  const next = kept && converted(kept, budget.period);
  if (removed !== undefined && !row.hasOnlyKeyLimit(budget)) {
    const nextLimit = next?.limit ?? defaultLimit(budget, subject, writer.unit.nowMs);
    if (nextLimit > removed.limit) requireInOrder(writer.unit, request);
    record(removed, next);
    row.setOverride(kept && { ...kept, atMs: writer.unit.nowMs }, budget);
  }
  return writer.use(budget, subject).info();
}

/** A subject as typed, and as a user's name, because the budget may have counted users. */
export function leftoverSubjects({ subject }: BudgetSubject): string[] {
  return [...new Set([subject, canonicalUser(subject)])];
}

/**
 * Removes a subject's overrides from a budget that the policy no longer has. Returns undefined if
 * there are none.
 */
function removeLeftover(
  writer: BudgetWriter,
  request: Parameters<typeof removeLimit>[1],
): SubjectInfo | undefined {
  const { budget, by } = request;
  const rows = leftoverSubjects(request).map((one) => writer.row(budget, one));
  const row = rows.find(({ storedOverride }) => storedOverride !== undefined);
  if (row?.storedOverride === undefined) return undefined;
  const { subject, storedOverride: removed } = row;
  // The override would apply again if the budget returned.
  requireInOrder(writer.unit, request);
  writer.unit.evidence.record({
    kind: 'budget.limit-removed',
    by,
    data: { budget, subject, label: null, limit: null, removed: replacedLimit(removed) },
  });
  row.clearOverrides();
  return { subject, limit: 0, used: 0, held: 0, resetAtMs: null, own: null, slots: [] };
}

/**
 * Ends the overrides that are higher than a team's lowered limit, and older than it (`loadedAtMs`).
 * Another replica may have done so already, so it compares the amounts again under the lock.
 *
 * Returns false, and ends none, if a newer policy has also lowered the limit of a team that is not
 * `locked`. The new amounts are then not recorded, so the actor's background work tries again.
 */
export function endHidingOverrides(
  writer: BudgetWriter,
  locked: readonly BudgetSubject[],
  loadedAtMs: number,
): boolean {
  const nameOf = ({ budget, subject }: BudgetSubject): string => JSON.stringify([budget, subject]);
  const names = new Set(locked.map(nameOf));
  const lowered = loweredTeams(writer.unit.document(AMOUNT_PERIODS), writer.known);
  if (!lowered.every((team) => names.has(nameOf(team)))) return false;
  for (const team of lowered) {
    const limit = writer.known.get(team.budget)?.teamLimits?.get(team.subject);
    removeLimit(writer, { ...team, by: SERVER, setUntilMs: loadedAtMs - 1 }, limit);
  }
  return true;
}

/**
 * Returns the override that an API key keeps after a removal. Ending its temporary override does
 * not also end a lasting reduction.
 */
function keptByKey(budget: Budget, row: UsageRow): StoredLimit | undefined {
  if (budget.keys === undefined) return undefined;
  const own = budget.keys.ownLimitOf(row.subject);
  const hidden = row
    .overridesIn(budget)
    .slice(1)
    .find(({ untilMs }) => untilMs === null);
  const amountOf = (one: StoredLimit): number => converted(one, budget.period).limit;
  return hidden && amountOf(hidden) < (own ? amountOf(own) : budget.limit) ? hidden : own;
}

/** Adds to a subject’s usage. A negative amount reduces slots newest first, never below 0. */
export function adjustUse(
  writer: BudgetWriter,
  request: AdjustUsage,
): { readonly applied: number; readonly used: number } {
  const { unit, known } = writer;
  const { budget, subject } = resolveSubject(known, request);
  const use = writer.use(budget, subject);
  const before = use.used;
  const applied = Math.min(Math.max(request.amount, -before), Number.MAX_SAFE_INTEGER - before);
  unit.evidence.record({
    kind: 'budget.adjusted',
    by: request.by,
    data: {
      budget: budget.name,
      subject,
      label: budget.keys?.labelOf(subject) ?? null,
      amount: request.amount,
      unit: budget.unit,
      applied,
      used: before + applied,
      reason: request.reason,
    },
  });
  if (applied < 0) use.lower(-applied);
  else use.add(applied, unit.nowMs);
  writer.history.add(budget, subject, 'adjusted', applied, unit.nowMs);
  return { applied, used: use.used };
}

function replacedLimit(
  own: LimitOverride | undefined,
): { limit: number; until: string | null } | null {
  return own === undefined
    ? null
    : { limit: own.limit, until: eventTime(own.untilMs ?? undefined) };
}
