/**
 * The control interface between the supervisor and its threads, over comlink: open, attach, drain,
 * close and inspect. None of it is on the request path.
 */
import { MessageChannel, type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { expose } from 'comlink';
import nodeEndpoint from 'comlink/dist/esm/node-adapter.mjs';
import type { ActorHost } from '../actors/actor-host.js';
import type { ActorSnapshot } from '../actors/actor-metrics.js';
import { askForValue } from '../actors/ask.js';
import type { FrontActors } from '../actors/front-actors.js';
import type { AskMessage } from '../actors/protocol.js';
import type { Fence } from '../leases/lease.js';
import type { ThreadTerms } from '../leases/thread-terms.js';

export interface ThreadControl {
  /** Receives a value that a thread published for all threads: see `ThreadEvent`. */
  receiveShared(shared: unknown): void;
  /** Resolves when the thread is ready. The control interface responds before that. */
  open(): Promise<void>;
  /** Releases all resources, after which the thread exits. Idempotent. */
  close(): Promise<void>;
}

/** The liveness check that `serveControl` adds to every control interface. */
export interface PingedControl {
  ping(): void;
}

export interface ActorThreadControl extends ThreadControl {
  /** Serves calls from an HTTP thread's port, and sends broadcasts to it. */
  attach(port: MessagePort): void;
  /** Another actor thread's port. Calls come over it, and it gets no broadcasts. */
  servePeer(port: MessagePort): void;
  /** The port for calling the actors of another thread; replaces an earlier one. */
  attachPeer(thread: string, actors: readonly string[], port: MessagePort): void;
  /** Fails all calls that are pending on an actor thread that has exited. */
  detachPeer(thread: string): void;
  /** Reports that every running thread has acknowledged the shared value with this name. */
  noteSharedWithAll(name: string): void;
  snapshots(): ActorThreadSnapshot;
  /** Starts the leader tasks of a term. Idempotent. */
  beginTerm(fence: Fence): void;
  /** Resolves when this thread's tasks of that term have stopped. */
  endTerm(fence: Fence): Promise<void>;
  /** Calls an actor on behalf of the main thread, which has no actor ports. */
  ask(actor: string, kind: string, payload: unknown): Promise<unknown>;
  /** Resolves when all mailboxes are empty. */
  drained(): Promise<void>;
}

/** One actor thread's figures, as plain data that comlink can send. */
export interface ActorThreadSnapshot {
  readonly actors: readonly ActorSnapshot[];
  /** Statistics of this thread's storage client. */
  readonly store: Readonly<Record<string, number>>;
}

export interface FrontThreadControl extends ThreadControl {
  /** The port to an actor thread that hosts these actors; replaces an earlier one. */
  attach(thread: string, actors: readonly string[], port: MessagePort): void;
  /** Fails all calls that are pending on an actor thread that has exited. */
  detach(thread: string): void;
}

export interface ThreadStart<Data> {
  readonly name: string;
  /** The port on which the thread sends `ThreadEvent`s to the supervisor. */
  readonly events: MessagePort;
  readonly data: Data;
  /** The last value that this thread's predecessor sent in a `retain` event, if any. */
  readonly retained: unknown;
}

/** Notifications from a thread to the supervisor. */
export type ThreadEvent =
  | { readonly type: 'exhausted'; readonly actor: string; readonly error: string }
  /** A value for the thread's replacement, should it die: see `ThreadStart.retained`. */
  | { readonly type: 'retain'; readonly value: unknown }
  /** A value for all current and future threads. `name` identifies it on the status page. */
  | { readonly type: 'share'; readonly name: string; readonly value: unknown }
  /** Storage rejected a write with this fence. */
  | { readonly type: 'fenced'; readonly fence: Fence };

export function threadStart<Data>(): ThreadStart<Data> {
  return workerData as ThreadStart<Data>;
}

export function serveControl(control: ThreadControl): void {
  if (!parentPort) throw new Error('A thread entry was run outside a worker thread.');
  const pinged: ThreadControl & PingedControl = { ...control, ping: () => undefined };
  expose(pinged, nodeEndpoint(parentPort));
}

/**
 * Implements an actor thread's control interface. It closes `store` after the actors, which flush
 * to it.
 */
export function actorThreadControl(
  host: ActorHost,
  terms: ThreadTerms,
  sharing: Pick<ActorThreadControl, 'receiveShared' | 'noteSharedWithAll'>,
  store: { facts(): Readonly<Record<string, number>>; close(): Promise<void> },
  peers?: FrontActors,
): ActorThreadControl {
  const ports = new Set<MessagePort>();
  const serve = (port: MessagePort): void => {
    ports.add(port);
    port.on('message', (message: AskMessage) => host.receive(message, port));
    port.once('close', () => {
      ports.delete(port);
      host.unsubscribe(port);
    });
  };
  return {
    ...sharing,
    open: () => host.open(),
    attach: (port) => {
      host.subscribe(port);
      serve(port);
    },
    servePeer: serve,
    attachPeer: (thread, actors, port) =>
      peers ? peers.attach(thread, actors, port) : port.close(),
    detachPeer: (thread) => peers?.detach(thread),
    snapshots: () => ({ actors: host.snapshots(), store: store.facts() }),
    beginTerm: (fence) => terms.begin(fence),
    endTerm: (fence) => terms.end(fence),
    ask: (actor, kind, payload) => askForValue(host.localRef(actor), kind, payload),
    drained: () => host.drained(),
    close: async () => {
      peers?.close();
      await host.close();
      await store.close();
      for (const port of ports) port.close();
    },
  };
}

export function portPair(): { readonly front: MessagePort; readonly actors: MessagePort } {
  const { port1, port2 } = new MessageChannel();
  return { front: port1, actors: port2 };
}
