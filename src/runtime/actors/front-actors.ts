/** A thread's access to the actors of other threads: by name, wherever they currently run. */
import type { MessagePort } from 'node:worker_threads';
import { failure } from '../failure.js';
import type { Clock } from '../time/clock.js';
import { ActorChannel } from './actor-channel.js';
import { type ActorRef, rejectAsync } from './ask.js';
import { type Ask, actorClients } from './contract.js';
import type { FromActorThread } from './protocol.js';

/**
 * Sends a thread's calls to the threads that run the actors. The supervisor attaches each actor
 * thread to it, with the list of that thread's actors.
 */
export class FrontActors {
  /** Calls fail with `actor_restarted` until the actor's thread is attached. */
  readonly ask: Ask = actorClients((actor) => this.placed(actor));
  private readonly channels = new Map<string, ActorChannel>();
  private readonly hosts = new Map<string, ActorChannel>();

  constructor(
    private readonly clock: Clock,
    private readonly isWrite: (actor: string, kind: string) => boolean,
    private readonly onBroadcast?: (actor: string, message: unknown) => void,
  ) {}

  attach(thread: string, actors: readonly string[], port: MessagePort): void {
    const { clock, isWrite, onBroadcast } = this;
    const channel = this.channels.getOrInsertComputed(
      thread,
      () => new ActorChannel(clock, isWrite, onBroadcast),
    );
    port.on('message', (message: FromActorThread) => channel.receive(message));
    channel.attach(port);
    for (const actor of actors) this.hosts.set(actor, channel);
  }

  /** Fails all calls that are pending on a thread that has exited. */
  detach(thread: string): void {
    this.channels.get(thread)?.detach();
  }

  /** Sends the queued calls without waiting for the end of the event-loop iteration. */
  sendNow(): void {
    for (const channel of this.channels.values()) channel.sendNow();
  }

  /** Closes every port and fails the pending calls. It is safe to repeat. */
  close(): void {
    for (const channel of this.channels.values()) channel.detach();
  }

  /** Returns a reference that looks up the actor's thread at each call. */
  placed(actor: string): ActorRef {
    return {
      ask: (kind, payload, sink, options) => {
        const channel = this.hosts.get(actor);
        if (channel) return channel.ask(actor, kind, payload, sink, options);
        const starting = failure('actor_restarted', 'The actor is starting.', 1);
        rejectAsync(this.clock, sink, starting);
      },
    };
  }
}
