/**
 * Implements `halo kill --wait`: polls the list of gateways until each has acknowledged the kill's
 * version of the kill list. A silent gateway counts as unconfirmed.
 */

import { type Api, ApiError } from '#command-line/api/api.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import {
  type AckStatus,
  ackStatusOf,
  isFullyAcknowledged,
  type KillWait,
  type ListPosition,
} from '../kill-list/ack-status.js';
import { allGateways } from './cli-output.js';

/** The poll interval. HTTP threads report acknowledgments about once a second. */
const WAIT_PERIOD_MS = 500;
/**
 * The first interval on a single server, whose list is always current. A healthy gateway
 * acknowledges within milliseconds. The interval doubles up to `WAIT_PERIOD_MS`.
 */
const FIRST_PERIOD_MS = 20;
/**
 * How long the first poll may take, so that a frozen replica leaves time to ask another. Later
 * polls get as long as the wait has lasted, so that a server which is only slow can still respond.
 */
const FIRST_POLL_MAX_MS = 4_000;
/** The statuses that reject the caller's token, which further polls would not change. */
const FINAL_STATUSES = [401, 403];
/**
 * The time until every replica knows of a connection opened just before the kill: a second for its
 * HTTP thread to report, a second for its replica to store that, and a margin. A single server
 * needs no such pause, if all its HTTP threads have reported for the poll.
 */
const SETTLE_MS = 2_500;
export const HISTORY_CHANGED = 'the storage history changed: repeat the kill to be sure';

interface Polled {
  readonly status: AckStatus;
  readonly isCurrent: boolean;
}

/**
 * Resolves when all gateways have acknowledged, or on timeout. Rejects with `ApiError` if the last
 * poll failed, or if the storage history has changed.
 */
export async function waitForGateways(
  api: Api,
  position: ListPosition,
  { forMs, connectedOnly, onWaiting }: KillWait,
  clock: Clock,
): Promise<AckStatus> {
  const startMs = clock.monotonicMs();
  let settledAtMs = startMs + SETTLE_MS;
  let hasSeenSharing = false;
  let periodMs = FIRST_PERIOD_MS / 2;
  using _alive = keepProcessAlive();
  for (; ; await delay(clock, periodMs)) {
    const waitedMs = clock.monotonicMs() - startMs;
    const pollMaxMs = Math.max(FIRST_POLL_MAX_MS, Math.min(waitedMs, forMs - waitedMs));
    const polled = await poll(api.limitedTo(Math.ceil(pollMaxMs)), position);
    const nowMs = clock.monotonicMs();
    const isTimeUp = nowMs - startMs >= forMs;
    if (polled instanceof ApiError) {
      if (isTimeUp || FINAL_STATUSES.includes(polled.problem.status ?? 0))
        throw unconfirmed(polled);
      periodMs = WAIT_PERIOD_MS;
      continue;
    }
    const { status, isCurrent } = polled;
    // A process that moves to another replica briefly counts twice, as if it shared its token.
    if (status.sharedWithoutIdentity && !hasSeenSharing) {
      hasSeenSharing = true;
      settledAtMs = nowMs + SETTLE_MS;
    }
    const hasNoGateways = status.connected === 0 && status.notConnected.length === 0;
    const isComplete = hasNoGateways || isFullyAcknowledged(status, connectedOnly);
    const isSettled = nowMs >= settledAtMs || (isCurrent && !status.sharedWithoutIdentity);
    if (isTimeUp || (isComplete && isSettled)) return status;
    onWaiting?.(status);
    periodMs = isCurrent ? Math.min(2 * periodMs, WAIT_PERIOD_MS) : WAIT_PERIOD_MS;
  }
}

/** Reads the acknowledgments once. A failed request returns its error, as the next can succeed. */
async function poll(api: Api, { epoch, version }: ListPosition): Promise<Polled | ApiError> {
  const list = await allGateways(api, false).catch((error: unknown) => {
    if (error instanceof ApiError) return error;
    throw error;
  });
  if (list instanceof ApiError) return list;
  if (list.epoch !== epoch) throw new ApiError(HISTORY_CHANGED);
  return { status: ackStatusOf(list.items, version), isCurrent: list.isCurrent };
}

function unconfirmed({ message, problem }: ApiError): ApiError {
  const lead = 'the kill is stored, but it is unknown whether the gateways have it';
  return new ApiError(`${lead}: ${message}`, problem);
}
