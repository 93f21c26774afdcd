/**
 * The `RateLimit` and `RateLimit-Policy` headers of draft-ietf-httpapi-ratelimit-headers-12.
 * `RateLimit` repeats `a` and `w` as `r` and `t`, their names up to revision 11, which most clients
 * read. That is safe, because clients must ignore unknown parameters.
 */

import { headerEncoded } from '#http/response/header-encoding.js';
import type { CheckedBudget } from './contract.js';
import { AMOUNT_MAX } from './schemas.js';

export function rateLimitHeaders(budget: string, checked: CheckedBudget): Record<string, string> {
  const { limit, used, resetAtMs, atMs, unit, rollingMs } = checked;
  const name = `"${headerEncoded(budget).replace(/["\\]/g, '\\$&')}"`;
  const left = integer(limit - used);
  const seconds = resetAtMs === null ? undefined : integer(Math.ceil((resetAtMs - atMs) / 1_000));
  const unitPart = unit === 'requests' ? '' : `;qu="${unit}"`;
  const window = rollingMs === null ? '' : `;w=${rollingMs / 1_000}`;
  const until = (parameter: string): string =>
    seconds === undefined ? '' : `;${parameter}=${seconds}`;
  return {
    ratelimit: `${name};a=${left}${until('w')};r=${left}${until('t')}`,
    'ratelimit-policy': `${name};q=${integer(limit)}${unitPart}${window}`,
  };
}

/** Clamps to the 15 digits that a structured-field integer allows. */
function integer(value: number): number {
  return Math.min(AMOUNT_MAX, Math.max(0, value));
}
