/**
 * Delivers LISTEN/NOTIFY notifications from other replicas to the affected actors. One connection
 * per process listens, on the kill list's thread, and all threads receive its notifications.
 *
 * A notification triggers the actor's catch-up read, which broadcasts changes to the HTTP threads.
 * Polling covers any notification that fails or is lost.
 */
import { BroadcastChannel } from 'node:worker_threads';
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

/** Reaches every thread of this process, and no other process. */
const CHANNEL = 'halos/hints';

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
  const deliver = (stream: string | undefined): void => {
    for (const [of, catchUp] of catchUps) {
      if (stream === undefined || stream === of) catchUp().catch(() => undefined);
    }
  };
  const channel = new BroadcastChannel(CHANNEL);
  channel.unref();
  channel.onmessage = (message) => deliver((message as { data: string | undefined }).data);
  const listens = actors.includes(killList.name);
  const listener = listens
    ? await openHints(store, environment, (stream) => {
        deliver(stream);
        channel.postMessage(stream);
      })
    : undefined;
  return {
    get isListening(): boolean {
      return listener?.isListening === true;
    },
    get open(): number {
      return listener?.open ?? 0;
    },
    close: async () => {
      channel.close();
      await listener?.close();
    },
  };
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
