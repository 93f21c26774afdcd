/**
 * Says whether a user, team or key is within its budget, near the limit or at it, for lists and the
 * overview.
 */
import type { BudgetInfo, RankedSubject } from './contract.js';

/**
 * A limit of 0 is a deliberate block, so it counts as `ok`, not as `exhausted`. So does a prompt at
 * its cap, because the user's next message continues. Holds are estimates, and do not count.
 */
export function subjectState(
  { alertAt, per }: Pick<BudgetInfo, 'alertAt'> & { readonly per?: string | undefined },
  { used, held, limit }: Pick<RankedSubject, 'used' | 'held' | 'limit'>,
): 'ok' | 'nearly_exhausted' | 'exhausted' {
  const settled = used - held;
  if (limit === 0 || settled === 0 || per === 'prompt') return 'ok';
  if (settled >= limit) return 'exhausted';
  return settled >= limit * alertAt ? 'nearly_exhausted' : 'ok';
}
