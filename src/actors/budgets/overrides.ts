/**
 * An override gives one subject, such as a user, a limit other than the budget's default. Overrides
 * form a stack: a temporary one covers (hides) others, which apply again when it expires.
 */
import type { LimitOverride } from './contract.js';

const COVERED_MAX = 8;

/**
 * An override as it is stored. If its `unit` differs from the budget’s, the override applies only
 * if its limit is 0. An override without a `unit` applies in any unit.
 */
export interface StoredLimit extends Omit<LimitOverride, 'revertsTo'> {
  readonly unit?: string;
  /**
   * The overrides that this one hides, in the order in which they apply after it. Only the
   * outermost override has this field.
   */
  readonly covered?: readonly StoredLimit[];
}

/** The unexpired overrides, in the order in which they apply. */
export function liveOverrides(stored: StoredLimit | undefined, nowMs: number): StoredLimit[] {
  if (stored === undefined) return [];
  const { covered = [], ...outermost } = stored;
  return [outermost, ...covered].filter(({ untilMs }) => untilMs === null || untilMs > nowMs);
}

/**
 * Nests the overrides for storage. It omits an empty `covered`, and version 0.1 can read the
 * result.
 */
export function storedOverrides([first, ...covered]: StoredLimit[]): StoredLimit | undefined {
  return first === undefined || covered.length === 0 ? first : { ...first, covered };
}

/** The override that applies now to a budget of that unit. */
export function activeOverride(all: StoredLimit[], budgetUnit: string): LimitOverride | undefined {
  const [first, next] = all.filter((one) => appliesIn(one, budgetUnit));
  if (first === undefined) return undefined;
  const { unit: _, ...active } = first;
  if (next === undefined) return active;
  return { ...active, revertsTo: { limit: next.limit, untilMs: next.untilMs } };
}

/**
 * Adds an override. A permanent one replaces all others. A temporary one keeps the permanent
 * override, and lower limits that outlast it, to revert to; it replaces the rest, so that a
 * temporary raise can be shortened or reduced.
 */
export function withOverride(
  all: StoredLimit[],
  added: StoredLimit & { readonly unit: string },
): StoredLimit[] {
  const endMs = added.untilMs;
  if (endMs === null) return [added];
  const covered = all.filter(
    (one) =>
      appliesIn(one, added.unit) &&
      (one.untilMs === null || (one.untilMs > endMs && one.limit < added.limit)),
  );
  return [added, ...covered.slice(-COVERED_MAX)];
}

function appliesIn({ unit, limit }: StoredLimit, budgetUnit: string): boolean {
  return unit === undefined || unit === budgetUnit || limit === 0;
}
