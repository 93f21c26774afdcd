/** Retries a hold request with the same ID until it gets a response or times out. */
import { backoffMs } from '../../runtime/time/backoff.js';
import type { Clock } from '../../runtime/time/clock.js';
import { retry } from '../../runtime/time/retry.js';
import type { ServerResult, Unavailable } from '../transport/server-calls.js';
import type { HoldRequests } from './hold-requests.js';
import type { HoldRequest } from './hold-types.js';

const BACKOFF = { backoffMinMs: 50, backoffMaxMs: Number.POSITIVE_INFINITY };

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
  const untriedAfter = (count: number): number => Math.max(0, requests.addresses - count);
  const send = async (count: number): Promise<ServerResult | Unavailable> => {
    // An unresponsive server must leave time to try the others.
    const shareMs = (endMs - clock.monotonicMs()) / (1 + untriedAfter(count));
    const outcome = await requests[count === 1 ? 'sendBatched' : 'sendSingle'](text, shareMs);
    isInDoubt ||= outcome.isAway && outcome.isInDoubt;
    return outcome;
  };
  const outcome = await retry(clock, send, (last, count) => {
    if (!last.isAway) return undefined;
    const retryAfterMs = untriedAfter(count) > 0 ? 0 : (last.retryAfterMs ?? 0);
    const pauseMs = Math.max(backoffMs(count, BACKOFF), retryAfterMs);
    return clock.monotonicMs() + pauseMs < endMs ? pauseMs : undefined;
  });
  // The ID belongs to a different hold, which must not be released.
  const isOther = !outcome.isAway && outcome.body['code'] === 'hold_mismatch';
  return { outcome, isInDoubt: isInDoubt && !isOther };
}
