/**
 * Retries a hold request, which reserves an amount on budgets, until it gets a response or times
 * out. Every attempt has the same ID, so the server creates at most one hold. `isAway` marks an
 * attempt that no server responded to.
 *
 * `attemptServers` schedules the attempts: `turnMs` is how long one runs before the next overlaps
 * it, and `pauseMs` is the wait after a failure. `budget` limits the extra attempts, and has
 * nothing to do with spend.
 */
import { backoffMs } from '../../runtime/time/backoff.js';
import type { Clock } from '../../runtime/time/clock.js';
import { usualTurnMs } from '../repeats/attempts.js';
import { attemptServers } from '../transport/attempts.js';
import type { CallResult } from '../transport/server-calls.js';
import type { HoldRequests, HoldResponse } from './hold-requests.js';
import type { HoldRequest } from './hold-types.js';

const BACKOFF = { backoffMinMs: 50, backoffMaxMs: Number.POSITIVE_INFINITY };
/**
 * The attempts before `Retry-After` applies: as many as the backoff fits into the default timeout.
 */
const BALANCED_ATTEMPTS = 6;

/** `isInDoubt`: an attempt got no response, so it may have created the hold or may still do so. */
export interface HoldOutcome {
  readonly outcome: CallResult<HoldResponse>;
  readonly isInDoubt: boolean;
}

/**
 * Requests the hold, and returns within about `withinMs`. Rejects only if it cannot be serialized.
 */
export async function requestHold(
  requests: HoldRequests,
  clock: Clock,
  hold: HoldRequest,
  withinMs: number,
): Promise<HoldOutcome> {
  const { transport, budget } = requests.calls;
  const text = JSON.stringify(hold);
  const endMs = clock.monotonicMs() + withinMs;
  let isInDoubt = false;
  const untriedAfter = (count: number): number => Math.max(0, transport.addresses - count);
  const leftMs = (): number => endMs - clock.monotonicMs();
  const { result: outcome, isRunning } = await attemptServers(transport, clock, {
    withinMs,
    budget,
    send: async (count) => {
      const outcome = await requests[count === 1 ? 'sendBatched' : 'sendSingle'](text, leftMs());
      isInDoubt ||= outcome.isAway && outcome.isInDoubt;
      return outcome;
    },
    isFinal: ({ isAway }) => !isAway,
    turnMs: (count) => {
      // A silent server must leave time to try the others. One URL can lead to two replicas.
      const others = Math.max(untriedAfter(count), count === 1 ? 1 : 0);
      return Math.min(usualTurnMs(count), leftMs() / (1 + others));
    },
    pauseMs: (last, count) => {
      // `Retry-After` applies to one replica, unless that is overloaded or others have failed too.
      const isShared = last.isAway && (last.isOverloaded || count >= BALANCED_ATTEMPTS);
      const retryAfterMs = isShared && untriedAfter(count) === 0 ? last.retryAfterMs : 0;
      return Math.max(backoffMs(count, BACKOFF), retryAfterMs ?? 0);
    },
    isNextFree: (_count, hasFailed) => hasFailed,
  });
  // The ID belongs to a different hold, which must not be released.
  const isOtherHold = outcome.isOk === false && outcome.body.code === 'hold_mismatch';
  return { outcome, isInDoubt: (isInDoubt || isRunning) && !isOtherHold };
}
