/** Parses `Retry-After` (RFC 9110, 10.2.3): a number of seconds or a date. */

import { SECOND_MS } from './units.js';

const SECONDS = /^\d+$/;

/** Returns how long to wait, never less than 0, or undefined for a missing or malformed header. */
export function retryAfterMs(
  header: string | null | undefined,
  wallMs: number,
): number | undefined {
  const text = header?.trim() ?? '';
  if (SECONDS.test(text)) return Number(text) * SECOND_MS;
  // All three HTTP date formats start with a day name. `Date.parse` alone accepts much more.
  const atMs = /^[A-Z][a-z]+,? /.test(text) ? Date.parse(text) : Number.NaN;
  return Number.isNaN(atMs) ? undefined : Math.max(0, atMs - wallMs);
}
