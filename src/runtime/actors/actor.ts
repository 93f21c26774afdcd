/**
 * Defines an actor: a name, and handlers that receive everything in a queue as one batch.
 * `ActorCell` runs one actor's handlers, and `ActorHost` runs all cells of a thread.
 */

import { failure } from '../failure.js';
import type { Clock } from '../time/clock.js';
import type { LaneBounds } from './lane.js';

/** Returned by a read that needs a write: the call continues in the write queue. */
export class Escalate<Kind extends string = string, Payload = unknown> {
  constructor(
    readonly kind: Kind,
    readonly payload: Payload,
  ) {}
}

export interface ActorContext {
  /** Broadcasts a structured-cloneable message to every HTTP thread, ahead of later responses. */
  readonly publish: (message: unknown) => void;
  /** Queues a write to the actor itself. `onAnswer` receives its value or `Failure`. */
  readonly offer: (call: ActorCall, onAnswer: (answer: unknown) => void) => void;
  readonly clock: Clock;
}

/** One call to an actor, whether it is a read, a write or a task. */
export interface ActorCall {
  readonly kind: string;
  readonly payload: unknown;
  /** The monotonic time after which the call must not run. It is set when the call is queued. */
  readonly deadlineMs?: number;
}

export const DEADLINE_EXCEEDED = failure(
  'deadline_exceeded',
  'The request timed out in the queue and was not run.',
  1,
);

/**
 * One instance of an actor: discarded after a crash or `MustReopen`. A `CodedError` from a handler
 * fails only the calls concerned. Any other exception is a bug and restarts the actor.
 */
export interface ActorHandlers {
  /** Loads the state. If it rejects, the cell retries with backoff. */
  open(): Promise<void>;
  /**
   * The single catch-up read before a read batch. Throws or rejects with a `CodedError` to fail the
   * batch, or with `MustReopen` to start over from `open`.
   */
  refresh(batch?: readonly ActorCall[]): void | Promise<void>;
  /** Whether a catch-up read that began at `sinceMs` or later has all that this read needs. */
  hasReadSince?(sinceMs: number, call: ActorCall): boolean;
  /** Serves one read or task. Returns a value, a `Failure`, a promise of either, or `Escalate`. */
  read(kind: string, payload: unknown): unknown;
  /** Serves a read after a failed catch-up; undefined if the read needs a fresh view. */
  readStale?(call: ActorCall): Promise<unknown> | undefined;
  /**
   * Decides and commits a batch in order. Returns one result per call: a value, a `Failure`, or a
   * promise of either, which the next batch does not wait for.
   */
  write(batch: readonly ActorCall[]): Promise<readonly unknown[]>;
  /** Overrides the response to a call that timed out in the queue behind the batch `running`. */
  expired?(call: ActorCall, running: readonly ActorCall[]): unknown;
  /** Called about every `backgroundPeriodMs` while running, never concurrently with itself. */
  background?(): Promise<void>;
  /**
   * Flushes and releases resources. Idempotent; only `inspect` is called afterward. `isReplaced` is
   * true if a new instance is opened next.
   */
  close(isReplaced: boolean): Promise<void>;
  /** Why the running actor cannot serve calls, as a phrase for the readiness check. */
  problem?(): string | undefined;
  /** Plain data for the status page. */
  inspect(): Readonly<Record<string, unknown>>;
}

/**
 * What the runtime needs to run an actor. `create` is called at startup and to replace a discarded
 * instance, and instances share no state. `bounds` defaults to `ACTOR_BOUNDS`.
 */
export interface ActorDefinition {
  readonly name: string;
  readonly isWrite: (kind: string) => boolean;
  readonly create: (context: ActorContext) => ActorHandlers;
  readonly bounds?: Partial<ActorBounds>;
}

export interface ActorBounds<Write = ActorCall> {
  readonly readLane: LaneBounds;
  readonly writeLane: LaneBounds<Write>;
  /**
   * The maximum number of reads that share one catch-up read. It keeps an event-loop iteration
   * short.
   */
  readonly readBatchMax: number;
  /** The total weight of the writes in one commit. It bounds the time under the stream's lock. */
  readonly writeBatchMax: number;
  readonly backgroundPeriodMs: number;
}

/** Every queue that API requests reach must accept a burst of this many calls. */
export const BURST_DEPTH = 2_048;

export const BACKGROUND_PERIOD_MS = 1_000;

/**
 * The read queue holds a quarter of a second of work on the fastest machine, and the write queue
 * about as much; both are far below memory limits. The reserve lets an operator's call, such as a
 * kill, through a full queue.
 */
export const ACTOR_BOUNDS: ActorBounds = {
  readLane: { depthMax: 32_768, operatorReserve: 0 },
  writeLane: { depthMax: 4_096, operatorReserve: 256, waitMaxMs: 1_000, burstDepth: BURST_DEPTH },
  readBatchMax: 4_096,
  writeBatchMax: 512,
  backgroundPeriodMs: BACKGROUND_PERIOD_MS,
};

/**
 * The time that a read may take, which exceeds the 2 s timeout of a catch-up read on PostgreSQL.
 */
export const READ_DEADLINE_MS = 2_500;
/**
 * The time that a write may take. It exceeds the storage lock timeout of 3 s, so that the storage
 * error arrives first.
 */
export const WRITE_DEADLINE_MS = 6_000;

/**
 * Thrown by `refresh` or `write` if the state is unusable. The actor is unready while it replays.
 */
export class MustReopen extends Error {
  constructor(
    message: string,
    cause: unknown,
    /** The error code for the calls of the batch. */
    readonly code: 'store_unavailable' | 'outcome_unknown' = 'store_unavailable',
  ) {
    super(message, { cause });
    this.name = 'MustReopen';
  }
}
