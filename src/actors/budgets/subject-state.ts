import type { BudgetView, RankedSubject } from './contract.js';

/**
 * A limit of 0 is a deliberate block, so it counts as `ok`, not as `exhausted`. So does a prompt at
 * its cap, because the user's next message continues.
 */
export function subjectState(
  { alertAt, per }: Pick<BudgetView, 'alertAt'> & { readonly per?: string | undefined },
  { used, limit }: Pick<RankedSubject, 'used' | 'limit'>,
): 'ok' | 'nearly_exhausted' | 'exhausted' {
  if (limit === 0 || used === 0 || per === 'prompt') return 'ok';
  if (used >= limit) return 'exhausted';
  return used >= limit * alertAt ? 'nearly_exhausted' : 'ok';
}
