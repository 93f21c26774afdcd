/**
 * Finds an API key's own limit in a budget with `per: key`. The limit is stored twice: in the key's
 * usage row, where calls are checked against it, and in the key's own record, so that it still
 * applies after the budget is renamed. This file decides which copy is current.
 */

import { type KeyLimit, type KeyLimits, keyLabel, type StoredKey } from '#identity/api-keys.js';
import type { FirstPeriods } from './first-periods.js';
import type { StoredLimit } from './overrides.js';

/** The fields of a budget that decide whether it can limit API keys. */
interface Definition {
  readonly name: string;
  readonly unit: string;
  readonly period: string;
  readonly per?: string | undefined;
  readonly models?: readonly string[] | undefined;
}

/** Looks up API keys. */
export interface KeySource {
  find(id: string): StoredKey | undefined;
  isWorking(key: StoredKey, nowMs: number): boolean;
}

/**
 * Returns the budget in which a key’s limits apply. That is the budget in which they were last set,
 * or else the first with the same period, or else the first that can limit keys.
 */
export function budgetOfKey<One extends Definition>(
  budgets: Iterable<One>,
  last?: Pick<KeyLimits, 'budget' | 'period'>,
): One | undefined {
  const able = [...budgets].filter(
    ({ per, unit, models }) => per === 'key' && unit === 'microusd' && !models,
  );
  return (
    able.find(({ name }) => name === last?.budget) ??
    able.find(({ period }) => period === last?.period) ??
    able[0]
  );
}

/** The subjects of one budget with `per: key`. */
export class KeySubjects {
  constructor(
    private readonly budget: string,
    private readonly budgets: ReadonlyMap<string, Definition>,
    private readonly keys: KeySource,
    private readonly firstPeriods: FirstPeriods | undefined,
  ) {}

  labelOf(id: string): string | undefined {
    const key = this.keys.find(id);
    return key && keyLabel(key);
  }

  /**
   * Whether the key is revoked or expired. It can then spend nothing more, so its usage needs no
   * warning.
   */
  hasEnded(id: string, nowMs: number): boolean {
    const key = this.keys.find(id);
    return key === undefined ? id.startsWith('key_') : !this.keys.isWorking(key, nowMs);
  }

  /** The period under which the key's limits were last copied to its record. */
  periodOf(id: string): string | undefined {
    return this.keys.find(id)?.limits?.period;
  }

  /** Whether the key's record has the limits that apply in this budget. */
  carriesLimits(id: string): boolean {
    return this.limitsOf(id) !== undefined;
  }

  /** Returns the limit with which the key was created, if it has one. */
  ownLimitOf(id: string): StoredLimit | undefined {
    return this.limitsOf(id)?.own;
  }

  /** The overrides that apply, given those in the key's usage row. */
  overridesOf(id: string, inRow: StoredLimit[], nowMs: number): StoredLimit[] {
    const limits = this.limitsOf(id);
    if (limits === undefined) return inRow;
    // A row that release 1.4 stored can be newer than the key’s copy.
    const isRowCurrent =
      limits.budget === this.budget || inRow.some(({ atMs }) => atMs > limits.atMs);
    const all = isRowCurrent ? inRow : unexpired(limits.overrides, nowMs);
    const hasPermanent = all.some(({ untilMs }) => untilMs === null);
    return hasPermanent || limits.own === undefined ? all : [...all, limits.own];
  }

  /** Returns the limits in the key’s record, if this is the budget in which they apply. */
  private limitsOf(id: string): KeyLimits | undefined {
    const limits = this.keys.find(id)?.limits;
    const budget = limits && budgetOfKey(this.budgets.values(), limits);
    if (limits === undefined || budget?.name !== this.budget) return undefined;
    const isMoved = budget.name !== limits.budget && budget.period !== limits.period;
    const completed = (one: KeyLimit): KeyLimit => {
      const dated = this.firstPeriods?.completed(one, limits.budget, limits.period) ?? one;
      // A limit from a budget with another period must never raise this one's.
      return isMoved ? { period: limits.period, ...dated, onlyLowers: true } : dated;
    };
    const { overrides, own, atMs } = limits;
    return {
      ...limits,
      atMs: isMoved ? 0 : atMs,
      overrides: overrides.map(completed),
      own: own && completed(own),
    };
  }
}

export function unexpired(all: readonly StoredLimit[], nowMs: number): StoredLimit[] {
  return all.filter(({ untilMs }) => untilMs === null || untilMs > nowMs);
}

/** Gives each budget its `firstPeriods`, and each with `per: key` its `keys`. */
export function withKeys<One extends Definition>(
  budgets: ReadonlyMap<string, One>,
  source: KeySource,
  firstPeriods?: FirstPeriods,
): ReadonlyMap<string, One> {
  const connected = (budget: One): One => ({
    ...budget,
    ...(firstPeriods && { firstPeriods }),
    ...(budget.per === 'key' && {
      keys: new KeySubjects(budget.name, budgets, source, firstPeriods),
    }),
  });
  return new Map([...budgets].map(([name, budget]) => [name, connected(budget)]));
}
