/**
 * Creates, settles and releases holds. A hold reserves a call's likely cost before the call, so
 * that concurrent calls cannot overspend together; reporting the actual usage settles it.
 *
 * A hold is charged immediately, to the current time slot of the budget's period. Usage that
 * references the hold corrects that slot, except that a rolling period counts usage beyond the hold
 * from its settlement on. Expiration writes nothing: a crashed gateway's holds stay charged,
 * because its calls may have been billed.
 */
import { isBlockedByHolds } from '#client/admissions/hold-plan.js';
import { CodedError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import type { BudgetUsage } from './budget-usage.js';
import { hasRoom, requireRoom } from './capacity.js';
import {
  type BatchedHoldResult,
  type BudgetAmount,
  type BudgetSubject,
  type CreateHold,
  type CreateHolds,
  HOLD_PROBLEMS,
  type HoldKey,
  type HoldProblem,
  type HoldResult,
  type ReleaseHold,
  type SettledUsage,
} from './contract.js';
import { type HeldItem, type HoldRow, holdKey, type StoredHold } from './hold-rows.js';
import { definitionOf, rollingMs } from './periods.js';
import { budgetProblems } from './problems.js';
import { chargedSubjects, resolveSubject } from './subjects.js';
import type { BudgetWriter } from './writer.js';

const ENDED = 'This hold has ended. Use a new ID.';

interface WantedItem extends BudgetSubject {
  amount: number;
  readonly use: BudgetUsage;
}

/**
 * Creates a hold, and commits the audit event of the call’s decision with it. A full budget does
 * not change that decision, so the event is committed then too.
 */
export function holdWithDecision(writer: BudgetWriter, request: CreateHold): HoldResult {
  const result = makeHold(writer, request);
  if (request.decision !== undefined) writer.unit.evidence.add(request.decision, 'decision.made');
  return result;
}

/** Charges all items of a hold, or none. Throws `store_full` and the `HOLD_PROBLEMS`. */
export function makeHold(writer: BudgetWriter, request: CreateHold): HoldResult {
  const { unit } = writer;
  const stored = writer.holds.of(request);
  const before = stored.hold;
  if (before !== undefined) {
    if (before.items.length === 0) {
      throw problemError(budgetProblems.hold_mismatch, 'This hold ended before it was created.');
    }
    // A settled hold has paid for its call. Allowing it again would admit another for free.
    if (before.items.some(({ isSettled }) => isSettled)) {
      throw problemError(budgetProblems.hold_mismatch, ENDED);
    }
    if (!matchesStoredHold(writer, request, before))
      throw problemError(budgetProblems.hold_mismatch);
    return { allowed: true, expiresAtMs: before.expiresAtMs, ...loweredAmounts(request, before) };
  }
  if (writer.finished.has(holdKey(request)))
    throw problemError(budgetProblems.hold_mismatch, ENDED);
  const items = mergeItems(writer, request.items);
  const { likely } = request;
  if (likely) for (const item of items) item.amount = item.use.amountToHold(item.amount, likely);
  const metered = request.metered ?? undefined;
  const terms = { metered, prompt: request.prompt };
  const full = items.filter(({ use, amount }) => !use.admits(amount, terms));
  if (full.length > 0) {
    const refusedBy = full.map(({ budget, subject, amount, use }) => {
      const status = { budget, subject, ...use.statusFor(terms, amount) };
      if (!request.waits && metered === undefined) {
        writer.recordDenial(use, amount);
        return status;
      }
      const withHeld = { ...status, held: use.held };
      const item = { amount, unit: use.budget.unit };
      if (isBlockedByHolds(withHeld, item, metered !== undefined)) use.renew();
      else writer.recordDenial(use, amount);
      return withHeld;
    });
    return { allowed: false, refusedBy };
  }
  requireRoom(unit, 'hold');
  const held = items.map(({ budget, subject, amount, use }): HeldItem => {
    const { of, slot, cuts } = use.hold(amount, terms);
    return { budget, subject, amount, of, slot, cuts };
  });
  const expiresAtMs = unit.nowMs + request.ttlMs;
  stored.hold = { items: held, expiresAtMs };
  writer.holds.register(request.gateway);
  return {
    allowed: true,
    expiresAtMs,
    ...loweredAmounts(request, stored.hold),
    ...(request.withUsage && { usage: items.flatMap(usageOf) }),
  };
}

function loweredAmounts({ likely }: CreateHold, { items }: StoredHold) {
  return likely && { amounts: items.map(({ amount }) => amount) };
}

/**
 * Returns the item’s settled usage. A cap per prompt has none, because it is no allowance that runs
 * out.
 */
function usageOf({ budget, use }: WantedItem): SettledUsage[] {
  if (use.budget.per === 'prompt') return [];
  const { limit, used, resetAtMs } = use.status();
  return [{ budget, period: use.budget.period, limit, settled: used - use.held, resetAtMs }];
}

/** Creates several holds. An invalid one fails alone, and the others are still created. */
export function makeHolds(
  writer: BudgetWriter,
  { gateway, holds }: CreateHolds,
): readonly BatchedHoldResult[] {
  return holds.map(({ id, items, ttlMs, metered }) => {
    try {
      return { id, ...makeHold(writer, { gateway, id, items, ttlMs, metered }) };
    } catch (error) {
      const problem = error instanceof CodedError ? (error.code as HoldProblem) : undefined;
      if (problem === undefined || !HOLD_PROBLEMS.includes(problem)) throw error;
      return { id, allowed: false, problem };
    }
  });
}

/**
 * Releases the unsettled items. Also works after expiration, because the request proves that the
 * gateway did not crash.
 */
export function releaseHold(writer: BudgetWriter, key: ReleaseHold): boolean | null {
  const stored = writer.holds.of(key);
  const { hold } = stored;
  if (hold === undefined) {
    writeTombstone(writer, stored);
    return false;
  }
  const open = hold.items.filter(({ isSettled }) => isSettled === undefined);
  if (open.length === 0) return false;
  // The hold was created after the caller read its items, so their rows are not locked.
  if (key.items.length === 0) return null;
  for (const item of open) {
    writer.row(item.budget, item.subject).correct(item, 0, item.amount);
  }
  stored.hold = { ...hold, items: hold.items.map(settled) };
  return true;
}

/**
 * Applies a usage record to its hold. The first record for an item replaces the held amount; later
 * ones add to it. Returns `unknown` if the hold has no such item.
 *
 * With `wanted` set to `open`, a settled item is also `unknown`, so it is not charged again. This
 * is for records such as very old ones, whose batch may already have been counted although its
 * deduplication row has expired.
 */
export function settleHold(
  writer: BudgetWriter,
  key: HoldKey,
  use: BudgetAmount,
  wanted: 'any' | 'open',
): 'in time' | 'late' | 'unknown' {
  const stored = writer.holds.of(key);
  const { hold } = stored;
  if (hold === undefined) writeTombstone(writer, stored);
  const item = hold && findHeldItem(writer, hold, use);
  if (hold === undefined || item === undefined) return 'unknown';
  if (item.isSettled && wanted === 'open') return 'unknown';
  replaceHeld(writer, item, use.amount);
  if (item.isSettled) return 'in time';
  const items = hold.items.map((one) => (one === item ? settled(one) : one));
  stored.hold = { ...hold, items };
  return writer.unit.nowMs > hold.expiresAtMs ? 'late' : 'in time';
}

/**
 * Replaces an item’s held amount with its actual usage. A call can outlast a rolling period. Its
 * hold has counted for a whole period by then, but the rest of its usage has not, and would never
 * count in the hold’s slot.
 */
function replaceHeld(writer: BudgetWriter, item: HeldItem, amount: number): void {
  const held = item.isSettled ? 0 : item.amount;
  const budget = writer.known.get(item.budget);
  const isRolling = budget && rollingMs(budget) !== undefined && definitionOf(budget) === item.of;
  const excess = isRolling ? Math.max(0, amount - held) : 0;
  writer.row(item.budget, item.subject).correct(item, amount - excess, held);
  if (budget && excess > 0) writer.use(budget, item.subject).add(excess, writer.unit.nowMs);
}

/**
 * Stores a tombstone for a hold that does not exist, perhaps because its create request timed out.
 * If that request is still in flight, the tombstone stops it from charging an amount that will
 * never be settled. Full storage needs no tombstone, because it rejects the hold anyway.
 */
function writeTombstone(writer: BudgetWriter, stored: HoldRow): void {
  if (hasRoom(writer.unit, 'tombstone'))
    stored.hold = { items: [], expiresAtMs: writer.unit.nowMs };
}

function findHeldItem(
  writer: BudgetWriter,
  { items }: StoredHold,
  use: BudgetSubject,
): HeldItem | undefined {
  return chargedSubjects(writer.known, use)
    .map((subject) => items.find((one) => one.budget === use.budget && one.subject === subject))
    .find((one) => one !== undefined);
}

function settled(item: HeldItem): HeldItem {
  return { isSettled: true, ...item };
}

/** Sums the items that have the same budget and subject. */
function mergeItems(writer: BudgetWriter, items: CreateHold['items']): WantedItem[] {
  const wanted: WantedItem[] = [];
  for (const item of items) {
    const { budget, subject } = resolveSubject(writer.known, item);
    if ((item.unit ?? budget.unit) !== budget.unit) {
      const detail = `The budget counts ${budget.unit}, not ${item.unit}.`;
      throw problemError(budgetProblems.unit_mismatch, detail);
    }
    const use = writer.use(budget, subject);
    const same = wanted.find((one) => one.use === use);
    if (same === undefined) wanted.push({ budget: budget.name, subject, amount: item.amount, use });
    else same.amount += item.amount;
  }
  return wanted;
}

/** Compares a retry with the stored hold. Tolerates a changed or outdated `budgets.yaml`. */
function matchesStoredHold(
  writer: BudgetWriter,
  { items, likely }: CreateHold,
  hold: StoredHold,
): boolean {
  const sums = new Map<HeldItem | undefined, number>();
  for (const item of items) {
    const held = findHeldItem(writer, hold, item);
    sums.set(held, (sums.get(held) ?? 0) + item.amount);
  }
  // A lowered amount depends on the limit, which may have changed since.
  const matches = (held: HeldItem): boolean =>
    likely ? (sums.get(held) ?? -1) >= held.amount : sums.get(held) === held.amount;
  return !sums.has(undefined) && hold.items.every(matches);
}
