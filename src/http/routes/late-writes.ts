/**
 * Keeps a late request from giving access. Its client may have given up, repeated it elsewhere and
 * then taken that access away, and without a version nothing orders the two requests.
 */
import { SEEN_PARAMETER } from '#client/repeats/versioned-writes.js';
import type { Ask } from '#runtime/actors/contract.js';
import type { Clock } from '#runtime/time/clock.js';
import { lateRequest } from '#storage/writes/object-versions.js';
import type { StallWatch } from '../front/stall-watch.js';
import { wrapCallerWrites } from './caller-writes.js';
import type { Exchange } from './exchange.js';
import type { Route } from './route.js';

/**
 * Returns the `ask` for the handler of a route that `mayGrant`. A late `grant` throws, now or just
 * before its first write. The writes of a late `mixed` request are marked, for their actors.
 */
export async function askInTime(
  { route, exchange }: { readonly route: Route; readonly exchange: Exchange },
  { ask, clock }: { readonly ask: Ask; readonly clock: Clock },
  stalls: StallWatch | undefined,
): Promise<Ask> {
  if (hasVersion(route, exchange)) return ask;
  // A close that arrived together with the request is read in the event loop's next iteration.
  await new Promise<void>((resolve) => clock.afterTurn(() => clock.afterTurn(resolve)));
  const isLate = () =>
    exchange.request.hasClientClosed() || stalls?.mayHaveWaited(exchange.startedMs) === true;
  if (route.fencing === 'mixed') {
    return wrapCallerWrites(ask, (payload, write) =>
      write(isLate() ? { ...payload, isLate: true } : payload),
    );
  }
  if (isLate()) throw lateRequest();
  let hasWritten = false;
  return wrapCallerWrites(ask, async (payload, write) => {
    // A grant that has begun must be completed, or a new key could stay without its limit.
    if (!hasWritten && isLate()) throw lateRequest();
    hasWritten = true;
    return write(payload);
  });
}

/** Whether the request has a `seen` that its route checks. A kill's is in the route's own query. */
function hasVersion({ versionedAs, query }: Route, exchange: Exchange): boolean {
  const isChecked = versionedAs !== undefined || Object.hasOwn(query?.schema ?? {}, SEEN_PARAMETER);
  return isChecked && new URLSearchParams(exchange.query).has(SEEN_PARAMETER);
}
