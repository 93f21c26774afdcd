/**
 * Decides a hook action whose facts an older `halod` did not send. The server evaluates it twice,
 * as sent (the best reading) and with the most harmful facts that it could have (the worst), and
 * this file combines the two verdicts.
 */

import { HALOD_OUTDATED_MESSAGE } from '#coding-agents/hooks/older-devices.js';
import { strictness } from '#policy/verdict.js';
import type { Evaluated } from '../evaluation.js';
import { usesException } from '../exceptions.js';

/**
 * Returns the best reading, unless the worst is stricter. Then the user must confirm the call, or
 * it needs the worst reading's verdict if either needs an approval.
 */
export function eitherReading(best: Evaluated, worst: Evaluated): Evaluated {
  const difference = strictness(worst.verdict) - strictness(best.verdict);
  if (difference === 0 && usesException(worst.verdict)) return worst;
  if (difference <= 0) return best;
  // A user's confirmation must never replace an approval.
  if ([best, worst].some(({ verdict }) => verdict.result === 'needs_approval')) return worst;
  const message = [HALOD_OUTDATED_MESSAGE, worst.verdict.message].filter(Boolean).join(' ');
  return { ...worst, verdict: { ...worst.verdict, result: 'confirm', isGuess: true, message } };
}
