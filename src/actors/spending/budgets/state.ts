/**
 * One document per budget and subject holds the usage of all slots, so a lookup reads one row for
 * any period. No total is stored, because which slots count depends on the current time.
 */
import type { Metering } from '../../../client/budgets/hold-types.js';
import type { DocumentKey } from '../../../storage/store.js';
import type { BudgetStatus, LimitOverride, SubjectView } from './contract.js';
import {
  activeOverride,
  liveOverrides,
  type StoredLimit,
  storedOverrides,
  withOverride,
} from './overrides.js';
import { definitionOf, isSameCount, type Slots, slotsAt } from './periods.js';
import { type Budget, defaultLimit } from './settings.js';

const DAY_MS = 86_400_000;
/**
 * Row retention. Exceeds the longest period that resets, so it is safe under any replica's version
 * of `budgets.yaml`.
 */
const KEPT_DAYS = 95;
/** How long a hold can be settled. */
const HOLD_DAYS = 8;
/** While a period change rolls out, replicas count under the old and the new definition. */
const COUNTS_MAX = 2;
/** The fraction of a limit that running streamed responses can hold beyond the limit. */
const ALLOWANCE = 0.1;

/**
 * A slot's usage. `held` is the part of `used` that unsettled holds charged.
 *
 * `cuts` counts the adjustments that reduced `held`. `uncut` is what remains of the amount held at
 * the last such adjustment, and caps what holds created before it can release. Without the cap,
 * they would release amounts that newer holds charged.
 */
type SlotUse = readonly [used: number, held: number, cuts?: number, uncut?: number];

/** `alerted`: the limit is nearly used. `refused`: a hold was denied. */
export type AlertKind = 'alerted' | 'refused';

/** Suppresses repeat alerts for this limit until `untilMs` (Unix epoch ms; null: permanently). */
interface SentAlert {
  readonly limit: number;
  readonly untilMs: number | null;
  /** Set if holds caused the alert, not settled usage. */
  readonly isEstimate?: true;
}

/** The usage counted under one definition of the budget. */
interface Count {
  /** Identifies the budget's unit and period (`definitionOf`). */
  readonly of: string;
  readonly slots: Record<string, SlotUse>;
  readonly told: { [What in AlertKind]?: SentAlert };
  /** How much of `ALLOWANCE` continued holds have used since usage was last below the limit. */
  lent?: number | undefined;
}

interface StoredUse {
  /** The most recently used definition comes first. */
  readonly counts: readonly Count[];
  readonly own?: StoredLimit | undefined;
  /**
   * With a `total` count: the day of the last use, in days since the Unix epoch, rounded up. A
   * write by version 0.1 drops this and `retainDays`, so neither is ever stale.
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

/** The budget definition and the slot, a span of time, to which an amount was charged. */
export interface Charged {
  readonly of: string;
  readonly slot: string;
  /** The slot's `cuts` at the time of the charge. Defaults to 0. */
  readonly cuts?: number | undefined;
}

/** The key of a subject's usage row. The budget name is escaped to prevent collisions. */
export function usageKey(budget: string, subject: string): DocumentKey {
  return { kind: `budget-use/${budget.replace(/[%/]/g, encodeURIComponent)}`, id: subject };
}

/** A subject's mutable usage row, evaluated at a fixed time. */
export class UsageRow {
  private counts: Count[];
  private overrides: StoredLimit[];
  private readonly usedOn: number | undefined;
  private retainDays: number | undefined;
  private changed = false;

  constructor(
    readonly subject: string,
    stored: string | undefined,
    private readonly nowMs: number,
  ) {
    const known = stored === undefined ? undefined : (JSON.parse(stored) as StoredUse);
    this.counts = [...(known?.counts ?? [])];
    this.overrides = liveOverrides(known?.own, nowMs);
    this.usedOn = known?.usedOn;
    this.retainDays = known?.retainDays;
  }

  get isChanged(): boolean {
    return this.changed;
  }

  /** True after a purge that left nothing to store. */
  get isEmpty(): boolean {
    return this.counts.length === 0 && this.overrides.length === 0;
  }

  ownLimit(budget: Budget): LimitOverride | undefined {
    return this.overrides.length === 0 ? undefined : activeOverride(this.overrides, budget.unit);
  }

  /** Undefined removes all overrides. */
  setOverride(own: LimitOverride | undefined, { unit }: Budget): void {
    this.overrides = own === undefined ? [] : withOverride(this.overrides, { ...own, unit });
    this.changed = true;
  }

  /** Selects or creates the count for the budget's definition, and moves it to the front. */
  of(budget: Budget): BudgetUsage {
    let at = this.counts.findIndex((count) => isSameCount(count.of, budget, this.nowMs));
    if (at < 0) at = this.counts.push({ of: definitionOf(budget), slots: {}, told: {} }) - 1;
    const count = this.counts[at] as Count;
    if (at > 0) {
      this.counts.splice(at, 1);
      this.counts.unshift(count);
      this.counts.splice(COUNTS_MAX);
    }
    if (budget.period === 'total') this.retainDays = budget.retainDays;
    return new BudgetUsage(this, budget, count, this.nowMs);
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
    const isIdle =
      usedOn === undefined ? idleDays === 0 : days === 0 || this.today - usedOn >= days + 1;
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

/** A subject's usage, evaluated against one budget's period and limit. */
export class BudgetUsage {
  private readonly slots: Slots;

  constructor(
    private readonly use: UsageRow,
    readonly budget: Budget,
    private readonly count: Count,
    private readonly nowMs: number,
  ) {
    this.slots = slotsAt(budget, nowMs);
    for (const slot of Object.keys(count.slots)) {
      if (!this.slots.isKept(slot)) delete count.slots[slot];
    }
  }

  get subject(): string {
    return this.use.subject;
  }

  get limit(): number {
    return this.use.ownLimit(this.budget)?.limit ?? defaultLimit(this.budget, this.subject);
  }

  get used(): number {
    let used = 0;
    for (const slot in this.count.slots) {
      if (this.slots.counts(slot)) used += this.count.slots[slot]?.[0] ?? 0;
    }
    return Math.min(used, Number.MAX_SAFE_INTEGER);
  }

  /** The part of `used` that is not settled. */
  get held(): number {
    return this.activeSlots().reduce((sum, slot) => sum + (this.count.slots[slot]?.[1] ?? 0), 0);
  }

  /** The slot to which new usage is charged. */
  get now(): Charged {
    const { now: slot } = this.slots;
    const cuts = this.count.slots[slot]?.[2];
    return { of: this.count.of, slot, cuts };
  }

  fits(amount: number): boolean {
    return this.used + amount <= this.limit;
  }

  /**
   * A metered hold is allowed while usage is below the limit, even if it overdraws the budget. At
   * or above the limit, `continue` holds share `ALLOWANCE` so that running responses can finish;
   * the first is allowed whatever its size. Budgets that count requests are never overdrawn.
   */
  admits(amount: number, metered: Metering | undefined): boolean {
    if (metered === undefined || this.budget.unit === 'requests') return this.fits(amount);
    const { limit } = this;
    if (this.used < limit) return true;
    if (metered === 'start' || limit === 0) return false;
    const { lent = 0 } = this.count;
    return lent === 0 || lent + amount <= limit * ALLOWANCE;
  }

  /** Counts usage at `atMs`. Ignores it if its slot has expired. */
  add(amount: number, atMs: number): void {
    const slot = this.slots.at(atMs);
    if (slot !== undefined) this.charge(slot, amount, 0);
  }

  hold(amount: number, metered?: Metering): Charged {
    if (metered !== undefined) {
      this.count.lent = this.used < this.limit ? undefined : (this.count.lent ?? 0) + amount;
    }
    this.charge(this.slots.now, amount, amount);
    return this.now;
  }

  /** Reduces slots newest first, never below 0, and settled usage before held amounts. */
  lower(amount: number): void {
    let left = amount;
    for (const slot of this.activeSlots()) {
      const [used, held, cuts = 0, uncut = 0] = this.count.slots[slot] ?? [0, 0];
      const taken = Math.min(used, left);
      if (taken === 0) continue;
      left -= taken;
      const rest = used - taken;
      const now: SlotUse = rest < held ? [rest, rest, cuts + 1, rest] : [rest, held, cuts, uncut];
      this.use.put(this.count.slots, slot, now);
    }
  }

  /** Marks an alert as sent. Returns false if it already was, for this limit and period. */
  claimAlert(alert: AlertKind, isEstimate: boolean): boolean {
    const { limit, nowMs } = this;
    const before = this.count.told[alert];
    const wasSent = before?.limit === limit && nowMs < (before.untilMs ?? Number.POSITIVE_INFINITY);
    if (wasSent && (isEstimate || !before.isEstimate)) return false;
    const untilMs = this.slots.periodEndsAtMs;
    this.count.told[alert] = isEstimate ? { limit, untilMs, isEstimate } : { limit, untilMs };
    this.use.touch();
    return true;
  }

  renew(): void {
    this.use.renew();
  }

  status(): BudgetStatus {
    const { limit, used, slots } = this;
    const oldest = this.activeSlots().findLast((slot) => (this.count.slots[slot]?.[0] ?? 0) > 0);
    return { limit, used, resetAtMs: oldest === undefined ? null : slots.endsAtMs(oldest) };
  }

  view(): SubjectView {
    const slots = this.activeSlots().map((slot) => {
      const [used, held] = this.count.slots[slot] ?? [0, 0];
      const fromMs = this.slots.startsAtMs(slot);
      const untilMs = this.slots.endsAtMs(slot);
      return { fromMs, untilMs, used, held };
    });
    const own = this.use.ownLimit(this.budget) ?? null;
    return { subject: this.subject, ...this.status(), held: this.held, own, slots };
  }

  private charge(slot: string, used: number, held: number): void {
    const [usedBefore, heldBefore, cuts = 0, uncut = 0] = this.count.slots[slot] ?? [0, 0];
    this.use.put(this.count.slots, slot, [usedBefore + used, heldBefore + held, cuts, uncut]);
  }

  /** The slots that count toward the limit, newest first. A calendar period has at most one. */
  private activeSlots(): string[] {
    const slots = Object.keys(this.count.slots).filter((slot) => this.slots.counts(slot));
    return slots.sort((one, other) => Number(other) - Number(one));
  }
}
