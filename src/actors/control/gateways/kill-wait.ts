/** `halo kill --wait`: waits for acknowledgments. A silent gateway counts as unconfirmed. */

import { type Api, ApiError } from '../../../command-line/api.js';
import { type Clock, delay } from '../../../runtime/time/clock.js';
import { keepProcessAlive } from '../../../runtime/time/keep-alive.js';
import {
  type AckStatus,
  isFullyAcknowledged,
  type Place,
  type WaitFor,
} from '../kill-list/ack-status.js';
import { allGateways } from './cli-output.js';

/** Gateways report about once a second. */
const WAIT_PERIOD_MS = 500;
/**
 * A stream that was opened just before the kill is known on every replica after this: a second
 * until its front thread reports it, another until its replica writes that, and some.
 */
const SETTLE_MS = 2_500;

/** Resolves as soon as all know, or when the time is over. Rejects with `ApiError`. */
export async function waitForGateways(
  api: Api,
  place: Place,
  { forMs, connectedOnly }: WaitFor,
  clock: Clock,
): Promise<AckStatus> {
  const startMs = clock.monotonicMs();
  const letGo = keepProcessAlive();
  try {
    for (;;) {
      const known = await ackStatus(api, place);
      const waitedMs = clock.monotonicMs() - startMs;
      const isNobody = known.connected === 0 && known.notConnected.length === 0;
      const isSettled = isNobody || isFullyAcknowledged(known, connectedOnly);
      if (waitedMs >= forMs || (isSettled && waitedMs >= SETTLE_MS)) return known;
      await delay(clock, WAIT_PERIOD_MS);
    }
  } finally {
    letGo();
  }
}

async function ackStatus(api: Api, { epoch, version }: Place): Promise<AckStatus> {
  const list = await allGateways(api, false);
  if (list.epoch !== epoch) {
    throw new ApiError('the storage history changed: repeat the kill to be sure');
  }
  const named = list.items.map(({ id, name, ackVersion }) => ({ gateway: id, name, ackVersion }));
  return {
    connected: named.filter(({ ackVersion }) => ackVersion !== undefined).length,
    // Others may have killed since: who knows this kill need not know theirs.
    laggards: named.flatMap(({ ackVersion, ...one }) =>
      ackVersion !== undefined && ackVersion < version ? [{ ...one, ackVersion }] : [],
    ),
    notConnected: named.flatMap(({ ackVersion, ...one }) =>
      ackVersion === undefined ? [one] : [],
    ),
  };
}
