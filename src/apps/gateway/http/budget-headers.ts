/** Budget usage in the response headers that Codex shows as a warning, a footer and a bar. */
import type { ServerResponse } from 'node:http';
import type { BudgetUse } from '#client/admissions/admission-types.js';
import { addHeader } from './request-id.js';

/** Codex has two bars. */
const WINDOWS = ['primary', 'secondary'];
const DAY_MINUTES = 1_440;
/** Codex names a bar after this length, such as `weekly`. A `total` budget has none. */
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

/** Shows the two fullest budgets. One of a minute is a rate limit, which needs no warning. */
export function setBudgetHeaders(response: ServerResponse, usage: readonly BudgetUse[]): void {
  const fullest = usage
    .filter(({ period }) => period !== '1m')
    .sort((one, other) => percentOf(other) - percentOf(one));
  for (const [index, window] of WINDOWS.entries()) {
    const use = fullest[index];
    if (use === undefined) return;
    const set = (name: string, value: number) =>
      addHeader(response, `x-codex-${window}-${name}`, String(value));
    const minutes = PERIOD_MINUTES[use.period];
    set('used-percent', percentOf(use));
    if (minutes !== undefined) set('window-minutes', minutes);
    if (use.resetAt !== undefined) set('reset-at', Math.ceil(Date.parse(use.resetAt) / 1000));
  }
}

function percentOf({ settled, limit }: BudgetUse): number {
  return settled >= limit ? 100 : Math.floor((1000 * settled) / limit) / 10;
}
