/** Retries a hold request with the same ID until it gets a response or times out. */
import { backoffMs } from '../runtime/time/backoff.js';
import { type Clock, delay } from '../runtime/time/clock.js';
import { keepProcessAlive } from '../runtime/time/keep-alive.js';
import type { HoldRequests } from './hold-requests.js';
import type { HoldRequest } from './hold-types.js';
import type { Answered, Unavailable } from './server-calls.js';

/** The first pause between two attempts; each further one is twice as long. */
const PAUSE_MIN_MS = 50;

/** `isInDoubt`: an attempt had no answer, and may have made it or be still on its way. */
export interface HoldOutcome {
  readonly outcome: Answered | Unavailable;
  readonly isInDoubt: boolean;
}

/** Takes as long as it may, and little more. Rejects only where JSON has no way to say it. */
export async function requestHold(
  requests: HoldRequests,
  clock: Clock,
  hold: HoldRequest,
  withinMs: number,
): Promise<HoldOutcome> {
  const text = JSON.stringify(hold);
  const endMs = clock.monotonicMs() + withinMs;
  let isInDoubt = false;
  for (let attempt = 0; ; attempt += 1) {
    const leftMs = endMs - clock.monotonicMs();
    // An address that does not answer must leave time for the others.
    const others = Math.max(0, requests.addresses - 1 - attempt);
    const withinMs = leftMs / (1 + others);
    const outcome = await requests[attempt === 0 ? 'together' : 'alone'](text, withinMs);
    if (!outcome.isAway) {
      // Another hold has this id: that one is not to be touched.
      const isOther = outcome.body['code'] === 'hold_mismatch';
      return { outcome, isInDoubt: isInDoubt && !isOther };
    }
    isInDoubt ||= outcome.isInDoubt;
    const askedMs = others > 0 ? 0 : (outcome.retryAfterMs ?? 0);
    const bounds = { backoffMinMs: PAUSE_MIN_MS, backoffMaxMs: Number.POSITIVE_INFINITY };
    const pauseMs = Math.max(backoffMs(attempt + 1, bounds), askedMs);
    if (clock.monotonicMs() + pauseMs >= endMs) return { outcome, isInDoubt };
    const letGo = keepProcessAlive();
    await delay(clock, pauseMs);
    letGo();
  }
}
