/**
 * Delivers LISTEN/NOTIFY notifications from other replicas to the affected actors. One connection
 * per process listens, on the kill list's thread, which hosts all of those actors.
 *
 * A notification triggers the actor's catch-up read, which broadcasts changes to the HTTP threads.
 * Polling covers any notification that fails or is lost.
 */
import { killList } from '#actors/kill-list/contract.js';
import type { ActorHost } from '#runtime/actors/actor-host.js';
import { askForValue } from '#runtime/actors/ask.js';
import { CATCH_UP } from '#runtime/streams/read-ahead.js';
import {
  type Hints,
  openHints,
  type StoreEnvironment,
  type StoreSource,
} from '#storage/open-store.js';
import { notifiedStreamOf } from './contracts.js';

const NOT_LISTENING: Hints = { isListening: false, open: 0, close: async () => undefined };

type CatchUp = () => Promise<unknown>;

export interface NotifiedThread {
  readonly actors: readonly string[];
  readonly store: StoreSource;
}

/** Delivers notifications to this thread's actors until the result is closed. */
export async function followNotifications(
  host: ActorHost,
  { actors, store }: NotifiedThread,
  environment: StoreEnvironment,
): Promise<Hints> {
  const catchUps = catchUpsByStream(host, actors);
  if (catchUps.size === 0) return NOT_LISTENING;
  if (!actors.includes(killList.name)) {
    throw new RangeError('An actor with notifications must run on the kill list’s thread.');
  }
  const listener = await openHints(store, environment, (stream) => {
    for (const [of, catchUp] of catchUps) {
      if (stream === undefined || stream === of) catchUp().catch(() => undefined);
    }
  });
  return listener ?? NOT_LISTENING;
}

function catchUpsByStream(host: ActorHost, actors: readonly string[]): Map<string, CatchUp> {
  const found = new Map<string, CatchUp>();
  for (const actor of actors) {
    const stream = notifiedStreamOf(actor);
    if (stream === undefined) continue;
    const ref = host.localRef(actor);
    found.set(stream, () => askForValue(ref, CATCH_UP, undefined));
  }
  return found;
}
