/**
 * The calling thread's end of the port to one actor thread. Batches the calls of one event-loop
 * iteration into one message per kind, matches responses to them, and fails calls that get no
 * response.
 */

import { type Failure, failure } from '../failure.js';
import { type Clock, repeat, type Timer } from '../time/clock.js';
import { READ_DEADLINE_MS, WRITE_DEADLINE_MS } from './actor.js';
import { type ActorRef, type AskOptions, type ResponseSink, rejectAsync } from './ask.js';
import { CoalescedQueries } from './coalesced-queries.js';
import { GatheredWrites } from './gathered-writes.js';
import type { AskMessage, FromActorThread, ResponseMessage } from './protocol.js';

export interface AskPort {
  postMessage(message: AskMessage): void;
  close(): void;
}

/** The calls of one kind that travel in one message, with the callers that wait for them. */
interface Group {
  readonly message: AskMessage & { readonly payloads: unknown[]; sinceMs?: number };
  /** A slot is cleared when its response arrives. */
  readonly sinks: (ResponseSink | undefined)[];
  readonly write: boolean;
  /** Whether one payload and one response serve all sinks: see `AskOptions.shared`. */
  readonly shared: boolean;
  readonly gathering: GatheredWrites | undefined;
  /** The number of sinks that still wait for a response. */
  open: number;
  sent: boolean;
  /** Whether the group waits for more callers, instead of being sent when the iteration ends. */
  held: boolean;
}

/** The limit on a channel's pending calls, far more than one HTTP thread's sockets can produce. */
const PENDING_MAX = 131_072;
/** Extra capacity for operator calls, so that the call that ends an overload gets through. */
const OPERATOR_RESERVE = 1_024;
/** The interval between scans for calls that an unresponsive actor thread has left pending. */
const EXPIRY_SWEEP_MS = 250;
/**
 * The sweep waits this long past a deadline, so that the actor's own, more precise response can
 * arrive.
 */
const EXPIRY_GRACE_MS = 500;

/**
 * Responds to every call exactly once. If the port closes or the actor thread stops responding, a
 * write that may have been applied fails with `outcome_unknown`, and any other call with
 * `actor_restarted` or `deadline_exceeded`. Beyond `PENDING_MAX`, calls fail with `overloaded`.
 */
export class ActorChannel {
  private port: AskPort | undefined;
  private readonly groups = new Map<number, Group>();
  private unsent: Group[] = [];
  private nextGroup = 1;
  private pending = 0;
  private flushScheduled = false;
  private readonly coalesced: CoalescedQueries;
  /** The pacing of each gathered write, by actor and kind. */
  private readonly gatherings = new Map<string, GatheredWrites>();
  private sweepTimer: Timer | undefined;
  private readonly flush = (): void => {
    this.flushScheduled = false;
    this.sendNow();
  };

  /** `isWrite` selects a call's deadline, and its error if the port closes. */
  constructor(
    private readonly clock: Clock,
    private readonly isWrite: (actor: string, kind: string) => boolean,
    /** Receives an actor's broadcasts, in order with its responses. */
    private readonly onBroadcast: (actor: string, message: unknown) => void = () => undefined,
  ) {
    this.coalesced = new CoalescedQueries(clock, () => {
      if (this.unsent.length > 0) this.sendNow();
    });
  }

  /** Switches to this port, after failing the calls that were pending on the previous one. */
  attach(port: AskPort): void {
    this.detach();
    this.port = port;
    this.sweepTimer = repeat(this.clock, EXPIRY_SWEEP_MS, () => this.sweep());
  }

  /** Closes the port and fails all pending calls. Idempotent. */
  detach(): void {
    this.port?.close();
    this.port = undefined;
    this.sweepTimer?.cancel();
    this.sweepTimer = undefined;
    const lost = [...this.groups.values(), ...this.unsent];
    this.groups.clear();
    this.unsent = [];
    for (const group of lost) this.settleGroup(group, lostFailure(group), 0);
    for (const gathering of this.gatherings.values()) gathering.close();
    this.gatherings.clear();
  }

  /** Returns a reference to an actor, which stays valid when the port is replaced. */
  ref(actor: string): ActorRef {
    return {
      ask: (kind, payload, sink, options) => this.ask(actor, kind, payload, sink, options),
    };
  }

  receive(message: FromActorThread): void {
    if (message.type === 'publish') this.onBroadcast(message.actor, message.message);
    else this.deliver(message);
  }

  private deliver(message: ResponseMessage): void {
    const group = this.groups.get(message.group);
    if (!group) return;
    const { answers, indexes, freshSinceMs } = message;
    if (group.shared) {
      this.groups.delete(message.group);
      this.settleGroup(group, answers[0], freshSinceMs);
      return;
    }
    if (answers.length === group.open) {
      this.groups.delete(message.group);
      group.gathering?.settled(group.sinks.length);
    }
    for (let at = 0; at < answers.length; at += 1) {
      const index = indexes === undefined ? at : (indexes[at] as number);
      const sink = group.sinks[index];
      if (!sink) continue;
      group.sinks[index] = undefined;
      group.open -= 1;
      this.pending -= 1;
      sink.answered(answers[at], freshSinceMs);
    }
  }

  get pendingCount(): number {
    return this.pending;
  }

  ask(
    actor: string,
    kind: string,
    payload: unknown,
    sink: ResponseSink,
    options?: AskOptions,
  ): void {
    if (!this.port) {
      const restarting = failure('actor_restarted', 'The actor is restarting.', 1);
      rejectAsync(this.clock, sink, restarting);
      return;
    }
    const pendingMax = PENDING_MAX + (options?.operator === true ? OPERATOR_RESERVE : 0);
    if (this.pending >= pendingMax) {
      const overloaded = failure('overloaded', 'Too many requests are pending.', 1);
      rejectAsync(this.clock, sink, overloaded);
      return;
    }
    this.pending += 1;
    const group = this.groupFor(actor, kind, options);
    if (!group.shared || group.open === 0) group.message.payloads.push(payload);
    const sinceMs = options?.sinceMs;
    if (sinceMs !== undefined)
      group.message.sinceMs = Math.max(group.message.sinceMs ?? 0, sinceMs);
    group.sinks.push(sink);
    group.open += 1;
    const isEnough = group.gathering?.add() ?? false;
    if (this.flushScheduled || (group.held && !isEnough)) return;
    this.flushScheduled = true;
    this.clock.afterTurn(this.flush);
  }

  private groupFor(actor: string, kind: string, options: AskOptions | undefined): Group {
    const operator = options?.operator ?? false;
    const shared = options?.shared ?? false;
    for (const group of this.unsent) {
      const { message } = group;
      const hasSameOptions =
        group.shared === shared &&
        message.operator === operator &&
        (message.sinceMs === undefined) === (options?.sinceMs === undefined);
      if (hasSameOptions && message.kind === kind && message.actor === actor) return group;
    }
    const write = this.isWrite(actor, kind);
    const timeoutMs = options?.timeoutMs ?? (write ? WRITE_DEADLINE_MS : READ_DEADLINE_MS);
    const deadlineMs = this.clock.monotonicMs() + timeoutMs;
    const group: Group = {
      message: {
        type: 'ask',
        group: this.nextGroup,
        actor,
        kind,
        operator,
        deadlineMs,
        payloads: [],
      },
      sinks: [],
      write,
      shared,
      gathering: options?.gathered ? this.gatheringFor(`${actor} ${kind}`) : undefined,
      open: 0,
      sent: false,
      held: false,
    };
    this.nextGroup += 1;
    this.unsent.push(group);
    return group;
  }

  private gatheringFor(name: string): GatheredWrites {
    let gathering = this.gatherings.get(name);
    if (gathering === undefined) {
      gathering = new GatheredWrites(this.clock, () => this.sendNow());
      this.gatherings.set(name, gathering);
    }
    return gathering;
  }

  private trySend(group: Group): boolean {
    if (group.shared) return this.coalesced.trySend(queryName(group), group.open);
    return group.gathering?.trySend(group.open) ?? true;
  }

  /** Sends the queued calls without waiting for the end of the event-loop iteration. */
  sendNow(): void {
    const groups = this.unsent;
    this.unsent = [];
    for (const group of groups) {
      if (!this.trySend(group)) {
        group.held = true;
        this.unsent.push(group);
        continue;
      }
      this.groups.set(group.message.group, group);
      group.sent = true;
      this.port?.postMessage(group.message);
    }
  }

  private sweep(): void {
    const nowMs = this.clock.monotonicMs();
    for (const group of this.groups.values()) {
      if (group.message.deadlineMs + EXPIRY_GRACE_MS > nowMs) continue;
      this.groups.delete(group.message.group);
      this.settleGroup(group, expiredFailure(group), 0);
    }
  }

  private settleGroup(group: Group, answer: unknown, freshSinceMs: number): void {
    // Send the next query first, so that the actor works on it while these responses are written.
    if (group.shared && group.sent) this.coalesced.settled(queryName(group));
    if (group.sent) group.gathering?.settled(group.sinks.length);
    const sinks = group.sinks.splice(0);
    for (const sink of sinks) {
      if (!sink) continue;
      this.pending -= 1;
      sink.answered(answer, freshSinceMs);
    }
  }
}

function queryName({ message }: Group): string {
  return `${message.actor} ${message.kind}`;
}

function lostFailure(group: Group): Failure {
  if (group.write && group.sent) {
    return failure('outcome_unknown', 'The actor stopped before reporting the outcome.', 1);
  }
  return failure('actor_restarted', 'The actor stopped while the request was pending.', 1);
}

function expiredFailure(group: Group): Failure {
  if (group.write) {
    return failure(
      'outcome_unknown',
      'The request timed out; the change may have been applied.',
      1,
    );
  }
  return failure('deadline_exceeded', 'The request timed out.', 1);
}
