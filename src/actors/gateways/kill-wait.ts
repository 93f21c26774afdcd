/** `halo kill --wait`: waits for acknowledgments. A silent gateway counts as unconfirmed. */

import { type Api, ApiError } from '#cli/api/api.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { keepProcessAlive } from '#runtime/time/keep-alive.js';
import {
  type AckStatus,
  isFullyAcknowledged,
  type ListPosition,
  type WaitFor,
} from '../kill-list/ack-status.js';
import { allGateways } from './cli-output.js';

/** The poll interval. HTTP threads report acknowledgments about once a second. */
const WAIT_PERIOD_MS = 500;
/**
 * The time until every replica knows of a connection opened just before the kill: a second for its
 * HTTP thread to report, a second for its replica to store that, and a margin.
 */
const SETTLE_MS = 2_500;
export const HISTORY_CHANGED = 'the storage history changed: repeat the kill to be sure';

/** Resolves when all gateways have acknowledged, or on timeout. Rejects with `ApiError`. */
export async function waitForGateways(
  api: Api,
  position: ListPosition,
  { forMs, connectedOnly }: WaitFor,
  clock: Clock,
): Promise<AckStatus> {
  const startMs = clock.monotonicMs();
  const release = keepProcessAlive();
  try {
    for (;;) {
      const status = await ackStatus(api, position);
      const waitedMs = clock.monotonicMs() - startMs;
      const hasNoGateways = status.connected === 0 && status.notConnected.length === 0;
      const isSettled = hasNoGateways || isFullyAcknowledged(status, connectedOnly);
      if (waitedMs >= forMs || (isSettled && waitedMs >= SETTLE_MS)) return status;
      await delay(clock, WAIT_PERIOD_MS);
    }
  } finally {
    release();
  }
}

async function ackStatus(api: Api, { epoch, version }: ListPosition): Promise<AckStatus> {
  const list = await allGateways(api, false);
  if (list.epoch !== epoch) throw new ApiError(HISTORY_CHANGED);
  const named = list.items.map(({ id, name, ackVersion }) => ({ gateway: id, name, ackVersion }));
  const awaitedProcesses = list.items.flatMap(({ id, name, processes = [] }) =>
    processes
      .filter(({ ackVersion = 0 }) => ackVersion < version)
      .map((one) => ({ gateway: id, name, ...one })),
  );
  return {
    connected: named.filter(({ ackVersion }) => ackVersion !== undefined).length,
    // Compare with this kill's version, not the newest: later kills do not matter here.
    laggards: named.flatMap(({ ackVersion, ...one }) =>
      ackVersion !== undefined && ackVersion < version ? [{ ...one, ackVersion }] : [],
    ),
    notConnected: named.flatMap(({ ackVersion, ...one }) =>
      ackVersion === undefined ? [one] : [],
    ),
    ...(awaitedProcesses.length > 0 && { awaitedProcesses }),
  };
}
