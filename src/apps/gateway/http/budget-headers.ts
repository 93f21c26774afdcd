/** Adds the caller's budget usage to a response, in the headers that its coding agent displays. */
import type { ServerResponse } from 'node:http';
import type { BudgetUse } from '#client/admissions/admission-types.js';
import { adapterOf } from './coding-agents.js';
import { addHeader } from './request-id.js';

const DAY_MINUTES = 1_440;
/** The length of each budget period. A `total` budget has none. */
const PERIOD_MINUTES: Readonly<Record<string, number>> = {
  '1m': 1,
  '1h': 60,
  '1d': DAY_MINUTES,
  day: DAY_MINUTES,
  '7d': 7 * DAY_MINUTES,
  week: 7 * DAY_MINUTES,
  '30d': 30 * DAY_MINUTES,
  month: 30 * DAY_MINUTES,
  '90d': 90 * DAY_MINUTES,
};

export function periodMinutes(period: string): number | undefined {
  return PERIOD_MINUTES[period];
}

/** Sets the headers, fullest budget first. A one-minute budget is a rate limit, and is left out. */
export function setBudgetHeaders(response: ServerResponse, usage: readonly BudgetUse[]): void {
  const gauges = usage
    .filter(({ period }) => period !== '1m')
    .map((use) => ({
      percent: percentOf(use),
      periodMinutes: PERIOD_MINUTES[use.period],
      resetAtMs: use.resetAt === undefined ? undefined : Date.parse(use.resetAt),
    }))
    .sort((one, other) => other.percent - one.percent);
  for (const [name, value] of adapterOf(response.req)?.budgetHeaders?.(gauges) ?? []) {
    addHeader(response, name, value);
  }
}

function percentOf({ settled, limit }: BudgetUse): number {
  return settled >= limit ? 100 : Math.floor((1000 * settled) / limit) / 10;
}
