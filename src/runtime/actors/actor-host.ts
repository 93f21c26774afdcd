/**
 * Hosts all actors of one thread and their ends of the ports. Code on the same thread calls them
 * without a port, through `localRef`.
 */

import { failure } from '../failure.js';
import { Beat } from '../time/beat.js';
import { repeat, type Timer } from '../time/clock.js';
import type { ActorDefinition } from './actor.js';
import { READ_DEADLINE_MS, WRITE_DEADLINE_MS } from './actor.js';
import { ActorCell } from './actor-cell.js';
import type { ActorSnapshot } from './actor-metrics.js';
import type { ActorRef, AskOptions, ResponseSink } from './ask.js';
import type { CellEnvironment } from './cell-environment.js';
import type { Reply } from './lane.js';
import type { AskMessage, FromActorThread } from './protocol.js';

/**
 * The longest delay in failing an expired call; small compared with the shortest deadline. All
 * actors share one timer, because each timer wakes the thread.
 */
const EXPIRY_PERIOD_MS = 100;
/**
 * Background work is shifted by a random time up to this, which is the period of the audit chain's
 * upkeep. Replicas that start together would otherwise index the same records at once.
 */
const PHASE_MAX_MS = 2_000;

/** The part of a MessagePort that the host uses, so that a simulated bus can stand in for it. */
export interface ResponsePort {
  postMessage(message: FromActorThread): void;
}

/**
 * Routes each incoming call to its actor's cell. A call to an actor that is not on this thread
 * fails with `internal_error`, because the sender has the wrong placement.
 */
export class ActorHost {
  private readonly cells = new Map<string, ActorCell>();
  private readonly subscribers = new Set<ResponsePort>();
  private readonly unsent = new Set<GroupReply>();
  private expiryTimer: Timer | undefined;

  constructor(
    definitions: readonly ActorDefinition[],
    private readonly environment: CellEnvironment,
  ) {
    const publish = (actor: string, message: unknown): void => {
      // A broadcast must not overtake responses that were computed before it.
      for (const reply of this.unsent) reply.send();
      for (const port of this.subscribers) port.postMessage({ type: 'publish', actor, message });
    };
    for (const definition of definitions) {
      this.cells.set(definition.name, new ActorCell(definition, { ...environment, publish }));
    }
  }

  /** Sends the broadcasts of this thread's actors to the port. Idempotent. */
  subscribe(port: ResponsePort): void {
    this.subscribers.add(port);
  }

  unsubscribe(port: ResponsePort): void {
    this.subscribers.delete(port);
  }

  /** Opens all actors concurrently, and resolves when all have loaded their state. */
  async open(): Promise<void> {
    this.expiryTimer = repeat(this.environment.clock, EXPIRY_PERIOD_MS, () => {
      for (const cell of this.cells.values()) cell.expire();
    });
    const { clock, random } = this.environment;
    const beat = new Beat(clock, Math.floor(random.fraction() * PHASE_MAX_MS));
    await Promise.all([...this.cells.values()].map((cell) => cell.open(beat)));
  }

  /** Queues every call of the message before running, so that they share a batch. */
  receive(message: AskMessage, port: ResponsePort): void {
    const group = new GroupReply(message, port, this.unsent);
    const cell = this.cells.get(message.actor);
    if (!cell) {
      const unknown = failure('internal_error', 'No such actor in this thread.');
      for (const index of message.payloads.keys()) group.reply(index, unknown, 0);
      return;
    }
    const { kind, operator, deadlineMs, sinceMs, payloads } = message;
    const arrivedMs = this.environment.clock.monotonicMs();
    for (let index = 0; index < payloads.length; index += 1) {
      const payload = payloads[index];
      cell.offer({ kind, payload, deadlineMs, arrivedMs, sinceMs, operator, to: group, index });
    }
    cell.run();
  }

  localRef(actor: string): ActorRef {
    const cell = this.cells.get(actor);
    if (!cell) throw new RangeError(`This thread hosts no actor named ${actor}.`);
    return new LocalRef(cell, this.environment);
  }

  async drained(): Promise<void> {
    await Promise.all([...this.cells.values()].map((cell) => cell.drained()));
  }

  /** Closes every actor, failing its queued calls. Idempotent. */
  async close(): Promise<void> {
    this.expiryTimer?.cancel();
    await Promise.all([...this.cells.values()].map((cell) => cell.close()));
  }

  snapshots(): ActorSnapshot[] {
    return [...this.cells.values()].map((cell) => cell.snapshot());
  }
}

/** Collects the responses of one group, and sends those that are ready together in a microtask. */
class GroupReply implements Reply {
  private indexes: number[] = [];
  private answers: unknown[] = [];
  private freshSinceMs = 0;

  constructor(
    private readonly message: AskMessage,
    private readonly port: ResponsePort,
    private readonly unsent: Set<GroupReply>,
  ) {}

  reply(index: number, answer: unknown, freshSinceMs: number): void {
    if (this.answers.length === 0) {
      this.unsent.add(this);
      queueMicrotask(() => this.send());
    }
    if (freshSinceMs !== 0 && (this.freshSinceMs === 0 || freshSinceMs < this.freshSinceMs)) {
      this.freshSinceMs = freshSinceMs;
    }
    this.indexes.push(index);
    this.answers.push(answer);
  }

  send(): void {
    if (!this.unsent.delete(this)) return;
    const { indexes, answers, freshSinceMs } = this;
    this.indexes = [];
    this.answers = [];
    this.freshSinceMs = 0;
    const inOrder =
      answers.length === this.message.payloads.length && indexes.every((index, at) => index === at);
    this.port.postMessage({
      type: 'answer',
      group: this.message.group,
      ...(inOrder ? {} : { indexes }),
      answers,
      freshSinceMs,
    });
  }
}

class LocalRef implements ActorRef {
  constructor(
    private readonly cell: ActorCell,
    private readonly environment: CellEnvironment,
  ) {}

  ask(kind: string, payload: unknown, sink: ResponseSink, options: AskOptions = {}): void {
    const { clock } = this.environment;
    const arrivedMs = clock.monotonicMs();
    let offering = true;
    const timeoutMs = this.cell.isWrite(kind) ? WRITE_DEADLINE_MS : READ_DEADLINE_MS;
    this.cell.offer({
      kind,
      payload,
      arrivedMs,
      sinceMs: options.sinceMs,
      deadlineMs: arrivedMs + (options.timeoutMs ?? timeoutMs),
      operator: options.operator ?? false,
      index: 0,
      to: {
        reply: (_, answer, freshSinceMs) => {
          // A full queue rejects synchronously, but a sink must not be called before `ask` returns.
          if (offering) clock.afterTurn(() => sink.answered(answer, freshSinceMs));
          else sink.answered(answer, freshSinceMs);
        },
      },
    });
    offering = false;
    clock.afterTurn(() => this.cell.run());
  }
}
