/** Exponential backoff for every retry loop. */
import type { Random } from '../random.js';

export interface BackoffBounds {
  readonly backoffMinMs: number;
  readonly backoffMaxMs: number;
}

/**
 * The delay after `failures` consecutive failures: the minimum after the first, then doubling up to
 * the maximum. With `random`, it is jittered to between half and all of that.
 */
export function backoffMs(failures: number, bounds: BackoffBounds, random?: Random): number {
  const doubledMs = bounds.backoffMinMs * 2 ** Math.max(0, failures - 1);
  const fullMs = Math.min(bounds.backoffMaxMs, doubledMs);
  return random === undefined ? fullMs : fullMs * (0.5 + random.fraction() / 2);
}
