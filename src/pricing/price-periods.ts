/**
 * Finds the times at which the catalog's prices change: on a date, or every day at the edges of
 * peak hours. A gateway rebuilds its model table then, and a download is reviewed for each period.
 */
import type { ModelInfo } from '@pydantic/genai-prices';
import { isRecord } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';

/** A time in which no price changes. `untilMs` is not part of it. */
export interface PricePeriod {
  readonly fromMs: number;
  readonly untilMs: number;
}

export function periodAround(models: readonly ModelInfo[], atMs: number): PricePeriod {
  const changes = models.flatMap(constraintsOf).flatMap((one) => changesNear(one, atMs));
  let fromMs = -Infinity;
  let untilMs = Infinity;
  for (const changeMs of changes) {
    if (changeMs <= atMs) fromMs = Math.max(fromMs, changeMs);
    else if (changeMs > atMs) untilMs = Math.min(untilMs, changeMs);
  }
  return { fromMs, untilMs };
}

/** Returns a time in each distinct price period from `nowMs` on. */
export function sampleTimes(models: readonly ModelInfo[], nowMs: number): number[] {
  const constraints = models.flatMap(constraintsOf);
  const withChanges = (atMs: number): number[] => [
    atMs,
    ...constraints.flatMap((one) => changesNear(one, atMs)).filter((changeMs) => changeMs > atMs),
  ];
  // Twice, to reach the peak hours that follow a dated change.
  return [...new Set(withChanges(nowMs).flatMap(withChanges))];
}

function constraintsOf({ prices, price_variants: variants = [] }: ModelInfo): unknown[] {
  const conditional: readonly unknown[] = [...(Array.isArray(prices) ? prices : []), ...variants];
  return conditional.filter(isRecord).map((one) => one['constraint']);
}

/**
 * Returns a constraint's date, or the edges of its hours around `atMs`. An invalid date or time
 * gives NaN, which is neither before nor after any time.
 */
function changesNear(constraint: unknown, atMs: number): number[] {
  if (!isRecord(constraint)) return [];
  const { start_date: date, start_time: start, end_time: end } = constraint;
  if (date !== undefined) return [Date.parse(String(date))];
  return [start, end].flatMap((time) => {
    const firstMs = Date.parse(`1970-01-01T${time}`);
    const lastMs = firstMs + Math.floor((atMs - firstMs) / DAY_MS) * DAY_MS;
    return [lastMs, lastMs + DAY_MS];
  });
}
