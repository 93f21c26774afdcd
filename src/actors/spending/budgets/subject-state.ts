import type { BudgetView, RankedSubject } from './contract.js';

/** A limit of 0 is a deliberate block, so it counts as `ok`, not as `exhausted`. */
export function subjectState(
  { alertAt }: Pick<BudgetView, 'alertAt'>,
  { used, limit }: Pick<RankedSubject, 'used' | 'limit'>,
): 'ok' | 'nearly_exhausted' | 'exhausted' {
  if (limit === 0 || used === 0) return 'ok';
  if (used >= limit) return 'exhausted';
  return used >= limit * alertAt ? 'nearly_exhausted' : 'ok';
}
