/** Parses the durations that users write in files and on command lines, such as `15m`. */
import { DAY_MS, HOUR_MS } from './units.js';

const UNIT_MS = { ms: 1, s: 1_000, m: 60_000, min: 60_000, h: HOUR_MS, d: DAY_MS } as const;
type Unit = keyof typeof UNIT_MS;

/** Milliseconds of a duration such as `15m`, in one of these units; NaN for anything else. */
export function durationMs(text: unknown, units: readonly Unit[] = ['s', 'm', 'h', 'd']): number {
  const [, amount, given] = /^(\d{1,9})(ms|min|[smhd])$/.exec(String(text)) ?? [];
  const unit = units.find((one) => one === given);
  return unit === undefined ? Number.NaN : Number(amount) * UNIT_MS[unit];
}
