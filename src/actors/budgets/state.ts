/**
 * The stored row of one subject, such as a user, in one budget: its usage, and any limit of its
 * own.
 *
 * A count (`count.ts`) is the usage under one unit and period, divided into slots of time. A row
 * can have two counts, because replicas can briefly disagree about the budget’s period.
 */
import { isDeepStrictEqual } from 'node:util';
import { fromJson } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey } from '#storage/store.js';
import { BudgetUsage } from './budget-usage.js';
import type { Charged, Count, CountedRow, SlotUse } from './count.js';
import {
  activeOverride,
  converted,
  type LimitOverride,
  liveOverrides,
  type OutdatedLimit,
  outdatedOverride,
  type StoredLimit,
  storedOverrides,
  withOverride,
} from './overrides.js';
import { definitionOf, isSameCount } from './periods.js';
import { PromptUsage } from './prompt-usage.js';
import { type Budget, defaultLimit } from './settings.js';

/**
 * How long the count of a period that resets is kept after its last use. This exceeds the longest
 * such period, so it is safe under any replica’s version of `budgets.yaml`.
 */
const KEPT_DAYS = 95;
/** How long a hold can be settled. */
const HOLD_DAYS = 8;
/**
 * The maximum number of counts in a row. While a change of period rolls out, replicas count under
 * both the old and the new definition.
 */
const COUNTS_MAX = 2;

interface StoredUse {
  /** The usage under each definition of the budget, the most recently used first. */
  readonly counts: readonly Count[];
  readonly own?: StoredLimit | undefined;
  /**
   * The day of the last use, in days since the Unix epoch, rounded up. Only a row with a `total`
   * count has it.
   */
  readonly usedOn?: number;
  readonly retainDays?: number | undefined;
}

function isTotal({ of }: Count): boolean {
  return of.endsWith(' total');
}

function hasHolds({ slots }: Count): boolean {
  return Object.values(slots).some(([, held]) => held > 0);
}

/** The key of a subject's usage row. The budget name is escaped to prevent collisions. */
export function usageKey(budget: string, subject: string): DocumentKey {
  return { kind: `budget-use/${budget.replace(/[%/]/g, encodeURIComponent)}`, id: subject };
}

/** A subject's mutable usage row, evaluated at a fixed time. */
export class UsageRow implements CountedRow {
  private counts: Count[];
  private overrides: StoredLimit[];
  private readonly usedOn: number | undefined;
  private retainDays: number | undefined;
  private changed = false;
  private isMerged = false;
  /** The period under which the stored row was last written. */
  private readonly lastPeriod: string | undefined;
  /**
   * Whether the stored row differs from the overrides in its API key’s record. `overridesIn` sets
   * it.
   */
  lacksKeyLimits = false;

  constructor(
    readonly subject: string,
    stored: string | undefined,
    private readonly nowMs: number,
  ) {
    const known = stored === undefined ? undefined : (fromJson(stored) as StoredUse);
    this.counts = [...(known?.counts ?? [])];
    this.overrides = liveOverrides(known?.own, nowMs);
    this.lastPeriod = this.counts[0]?.of.split(' ')[1];
    this.usedOn = known?.usedOn;
    this.retainDays = known?.retainDays;
  }

  get isChanged(): boolean {
    return this.changed;
  }

  /** Whether the row has nothing left to store, as after a purge. */
  get isEmpty(): boolean {
    return this.counts.length === 0 && this.overrides.length === 0;
  }

  /** The outermost override as it is stored, in whatever unit and period. */
  get storedOverride(): StoredLimit | undefined {
    return this.overrides[0];
  }

  clearOverrides(): void {
    this.overrides = [];
    this.changed = true;
  }

  ownLimit(budget: Budget): LimitOverride | undefined {
    const all = this.overridesIn(budget);
    return all.length === 0 ? undefined : activeOverride(all, budget);
  }

  outdatedLimit(budget: Budget): OutdatedLimit | undefined {
    const all = this.overridesIn(budget);
    if (all.length === 0) return undefined;
    return outdatedOverride(all, budget, defaultLimit(budget, this.subject, this.nowMs));
  }

  /** Whether the subject is an API key with just the limit that it was created with. */
  hasOnlyKeyLimit(budget: Budget): boolean {
    const initial = budget.keys?.ownLimitOf(this.subject);
    if (initial === undefined) return false;
    const own = this.ownLimit(budget);
    const { limit, onlyLowers } = converted(initial, budget.period);
    return own?.untilMs === null && own.limit === limit && own.onlyLowers === onlyLowers;
  }

  /**
   * Returns the overrides in the order in which they apply. For an API key, they include those in
   * the key’s record, which the row’s next write stores.
   */
  overridesIn({ name, keys, firstPeriods }: Budget): StoredLimit[] {
    if (this.isMerged) return this.overrides;
    this.isMerged = true;
    const stored = this.overrides;
    const lastPeriod = this.lastPeriod ?? keys?.periodOf(this.subject);
    if (firstPeriods !== undefined && stored.length > 0) {
      this.overrides = stored.map((one) => firstPeriods.completed(one, name, lastPeriod));
    }
    if (keys !== undefined) {
      this.overrides = keys.overridesOf(this.subject, this.overrides, this.nowMs);
      this.lacksKeyLimits = !isDeepStrictEqual(this.overrides, stored);
    }
    return this.overrides;
  }

  /**
   * Adds an override, or removes all overrides if `own` is undefined. An override that is restored
   * keeps the period for which it was set.
   */
  setOverride(own: StoredLimit | undefined, budget: Budget): void {
    const { unit, period } = budget;
    const before = this.overridesIn(budget);
    this.overrides = own === undefined ? [] : withOverride(before, { period, ...own, unit });
    this.changed = true;
  }

  /**
   * Removes the overrides that were set at or before a time and exceed `above`, and returns them.
   */
  endOverrides(setUntilMs: number, budget: Budget, above = -1): StoredLimit[] {
    const ended = this.overridesIn(budget).filter(
      ({ atMs, limit }) => atMs <= setUntilMs && limit > above,
    );
    this.overrides = this.overrides.filter((one) => !ended.includes(one));
    this.changed ||= ended.length > 0;
    return ended;
  }

  /** Selects or creates the count for the budget's definition, and moves it to the front. */
  of(budget: Budget): BudgetUsage {
    // An override without a period gets one now, because the counts may change.
    if (this.overrides.length > 0) this.overridesIn(budget);
    let at = this.counts.findIndex((count) => isSameCount(count.of, budget, this.nowMs));
    if (at < 0) at = this.counts.push({ of: definitionOf(budget), slots: {}, told: {} }) - 1;
    const count = this.counts[at] as Count;
    if (at > 0) {
      this.counts.splice(at, 1);
      this.counts.unshift(count);
      this.counts.splice(COUNTS_MAX);
    }
    if (budget.period === 'total') this.retainDays = budget.retainDays;
    const Usage = budget.per === 'prompt' ? PromptUsage : BudgetUsage;
    return new Usage(this, budget, count, this.nowMs);
  }

  /**
   * Marks a `total` counter as used today. Otherwise the row of a subject that is still being
   * denied would expire and give it a full budget.
   */
  renew(): void {
    if (this.usedOn !== this.today && this.counts.some(isTotal)) this.changed = true;
  }

  /**
   * Drops the `total` counts if they have been idle for `idleDays` whole days, and returns whether
   * it did. Counts of unknown age qualify only if `idleDays` is 0. Counts of known age with
   * unsettled holds must be idle for at least `HOLD_DAYS`.
   */
  purge(idleDays: number): boolean {
    const totals = this.counts.filter(isTotal);
    if (totals.length === 0) return false;
    const usedOn = this.changed ? this.today : this.usedOn;
    const days = totals.some(hasHolds) ? Math.max(idleDays, HOLD_DAYS) : idleDays;
    const isOldEnough = (day: number): boolean => days === 0 || this.today - day > days;
    const isIdle = usedOn === undefined ? idleDays === 0 : isOldEnough(usedOn);
    if (!isIdle) return false;
    this.counts = this.counts.filter((count) => !isTotal(count));
    this.changed = true;
    return true;
  }

  private get today(): number {
    return Math.ceil(this.nowMs / DAY_MS);
  }

  /** Adds `used` to the slot that was originally charged, and releases `held` from it. */
  correct({ of, slot, cuts: cutsAtCharge = 0 }: Charged, used: number, held: number): void {
    const slots = this.counts.find((count) => count.of === of)?.slots;
    const before = slots?.[slot];
    // The slot has expired.
    if (slots === undefined || before === undefined) return;
    const [usedBefore, heldBefore, cuts = 0, uncut = 0] = before;
    const isCut = cutsAtCharge < cuts;
    const released = Math.min(held, isCut ? uncut : heldBefore - uncut);
    const left = isCut ? uncut - released : uncut;
    this.put(slots, slot, [usedBefore + used - released, heldBefore - released, cuts, left]);
  }

  put(
    slots: Record<string, SlotUse>,
    slot: string,
    [used, held, cuts = 0, uncut = 0]: SlotUse,
  ): void {
    const counted = Math.min(used, Number.MAX_SAFE_INTEGER);
    const open = Math.min(held, counted);
    slots[slot] = cuts === 0 ? [counted, open] : [counted, open, cuts, Math.min(uncut, open)];
    this.changed = true;
  }

  /** Marks the row as changed when something other than a slot changes. */
  touch(): void {
    this.changed = true;
  }

  /** Serializes the row. Its expiration is rounded to a day, so most writes do not change it. */
  stored(): { readonly body: string; readonly expiresAtMs: number | null } {
    const { counts, overrides, today, retainDays } = this;
    const own = storedOverrides(overrides);
    const hasTotal = counts.some(isTotal);
    const body: StoredUse = hasTotal ? { counts, own, usedOn: today, retainDays } : { counts, own };
    const daysOf = (count: Count): number => {
      if (!isTotal(count)) return KEPT_DAYS;
      return Math.max(retainDays ?? Number.POSITIVE_INFINITY, hasHolds(count) ? HOLD_DAYS : 0);
    };
    const untilMs = Math.max(
      (today + Math.max(0, ...counts.map(daysOf))) * DAY_MS,
      ...overrides.map((one) => one.untilMs ?? Number.POSITIVE_INFINITY),
    );
    return { body: JSON.stringify(body), expiresAtMs: Number.isFinite(untilMs) ? untilMs : null };
  }
}
