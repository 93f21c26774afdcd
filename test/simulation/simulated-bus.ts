/**
 * Simulated ports that join a channel and a host in one thread, with seeded message delays. Like a
 * MessagePort, a link preserves order, clones messages, and loses those in transit when it is cut.
 */
import type { ActorChannel } from '#runtime/actors/actor-channel.js';
import type { ActorHost } from '#runtime/actors/actor-host.js';
import type { AskMessage, FromActorThread } from '#runtime/actors/protocol.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';

/** A link between a channel and a host. Once cut, it cannot be reused. */
export interface SimulatedLink {
  /** Drops all messages in transit, and notifies the channel. */
  cut(): void;
}

/**
 * Each message takes up to `delayMaxMs` and arrives on the receiving thread's clock, so it waits
 * while that thread is suspended.
 */
export function linkOverBus(
  channel: ActorChannel,
  host: ActorHost,
  clocks: { readonly channel: Clock; readonly host: Clock },
  random: Random,
  delayMaxMs: number,
): SimulatedLink {
  let alive = true;
  const toHost = orderedWire<AskMessage>(clocks.host, random, delayMaxMs, (message) => {
    if (alive) host.receive(message, port);
  });
  const toChannel = orderedWire<FromActorThread>(clocks.channel, random, delayMaxMs, (message) => {
    if (alive) channel.receive(message);
  });
  const port = { postMessage: toChannel };
  host.subscribe(port);
  const cut = (): void => {
    alive = false;
    host.unsubscribe(port);
    channel.detach();
  };
  channel.attach({ postMessage: toHost, close: () => undefined });
  return { cut };
}

function orderedWire<Message>(
  clock: Clock,
  random: Random,
  delayMaxMs: number,
  deliver: (message: Message) => void,
): (message: Message) => void {
  let arrivesMs = 0;
  return (message) => {
    const copy = structuredClone(message);
    arrivesMs = Math.max(arrivesMs, clock.monotonicMs() + random.fraction() * delayMaxMs);
    clock.schedule(() => deliver(copy), arrivesMs - clock.monotonicMs());
  };
}
