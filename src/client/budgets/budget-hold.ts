/** Retries a hold request with the same ID until it gets a response or times out. */
import { backoffMs } from '../../runtime/time/backoff.js';
import { type Clock, delay } from '../../runtime/time/clock.js';
import { keepProcessAlive } from '../../runtime/time/keep-alive.js';
import type { ServerResult, Unavailable } from '../transport/server-calls.js';
import type { HoldRequests } from './hold-requests.js';
import type { HoldRequest } from './hold-types.js';

/** Delay before the first retry. It doubles with each attempt. */
const PAUSE_MIN_MS = 50;

/** `isInDoubt`: an attempt got no response, so it may have created the hold or may still do so. */
export interface HoldOutcome {
  readonly outcome: ServerResult | Unavailable;
  readonly isInDoubt: boolean;
}

/** Returns within about `withinMs`. Rejects only if the hold cannot be serialized as JSON. */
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
    // An unresponsive server must leave time to try the others.
    const others = Math.max(0, requests.addresses - 1 - attempt);
    const withinMs = leftMs / (1 + others);
    const outcome = await requests[attempt === 0 ? 'sendBatched' : 'sendSingle'](text, withinMs);
    if (!outcome.isAway) {
      // The ID belongs to a different hold, which must not be released.
      const isOther = outcome.body['code'] === 'hold_mismatch';
      return { outcome, isInDoubt: isInDoubt && !isOther };
    }
    isInDoubt ||= outcome.isInDoubt;
    const retryAfterMs = others > 0 ? 0 : (outcome.retryAfterMs ?? 0);
    const bounds = { backoffMinMs: PAUSE_MIN_MS, backoffMaxMs: Number.POSITIVE_INFINITY };
    const pauseMs = Math.max(backoffMs(attempt + 1, bounds), retryAfterMs);
    if (clock.monotonicMs() + pauseMs >= endMs) return { outcome, isInDoubt };
    const allowExit = keepProcessAlive();
    await delay(clock, pauseMs);
    allowExit();
  }
}
