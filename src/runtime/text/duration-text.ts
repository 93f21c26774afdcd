import { DAY_MS, HOUR_MS } from '../time/units.js';

/**
 * Formats a duration in round terms, such as `40 minutes`, `5 hours` or `12 days`. Messages use it
 * instead of a time of day when the reader's time zone is unknown.
 */
export function durationText(ms: number): string {
  const counted = (unitMs: number, unit: string): string => {
    const count = Math.max(1, Math.round(ms / unitMs));
    return `${count} ${unit}${count === 1 ? '' : 's'}`;
  };
  if (ms >= 2 * DAY_MS) return counted(DAY_MS, 'day');
  return ms >= 2 * HOUR_MS ? counted(HOUR_MS, 'hour') : counted(60_000, 'minute');
}
