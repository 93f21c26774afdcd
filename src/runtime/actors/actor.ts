/**
 * Defines an actor: a name, and handlers that receive everything in a queue as one batch.
 * `ActorCell` runs one actor's handlers, and `ActorHost` runs all cells of a thread.
 */

import { failure } from '../failure.js';
import type { Clock } from '../time/clock.js';
import type { LaneBounds } from './lane.js';

/** A read that turns out to need a write: it goes on in the write lane, for the same asker. */
export class Escalate {
  constructor(
    readonly kind: string,
    readonly payload: unknown,
  ) {}
}

/** What an incarnation of an actor may use of the runtime. */
export interface ActorContext {
  /** Sends news, structured-cloneable, to every front thread, before any later answer. */
  readonly publish: (message: unknown) => void;
  /** Puts a write into the actor's own lane; `onAnswer` gets its value or `Failure`, later. */
  readonly offer: (ask: WriteAsk, onAnswer: (answer: unknown) => void) => void;
  readonly clock: Clock;
}

/** One write of a batch, as the handlers see it. */
export interface WriteAsk {
  readonly kind: string;
  readonly payload: unknown;
  /** See `Message`; none before it is in a lane. */
  readonly deadlineMs?: number;
}

/** The answer to what was not begun before its deadline. */
export const DEADLINE_EXCEEDED = failure(
  'deadline_exceeded',
  'The request timed out in the queue and was not run.',
  1,
);

/**
 * One incarnation of an actor. Made by the definition's `create`, opened once, thrown away after a
 * crash. What a handler throws is answered: a `CodedError` as its code, for that ask alone;
 * anything else is a bug and restarts the actor.
 */
export interface ActorHandlers {
  /** Makes the view complete. Rejects while it cannot; the cell tries again with back-off. */
  open(): Promise<void>;
  /**
   * Brings the view up to date before a read batch: the one catch-up of the batch. Throws or
   * rejects with a `CodedError` to fail the batch, with `MustReopen` to start over from `open`.
   */
  refresh(batch?: readonly WriteAsk[]): void | Promise<void>;
  /** Answers one read from the view: a value, a `Failure`, a promise of either, or `Escalate`. */
  read(kind: string, payload: unknown): unknown;
  /** Serves a read after a failed catch-up; undefined if the read needs a fresh view. */
  readStale?(ask: WriteAsk): Promise<unknown> | undefined;
  /**
   * Decides and commits a batch in order; one answer for each, in order: a value, a `Failure`, or a
   * promise of either, for which the next batch does not wait.
   */
  write(batch: readonly WriteAsk[]): Promise<readonly unknown[]>;
  /** What an ask that ran out of time while `running` was being written is answered; optional. */
  expired?(ask: WriteAsk, running: readonly WriteAsk[]): unknown;
  /** Called about every `BACKGROUND_PERIOD_MS` while running, never twice at once; optional. */
  background?(): Promise<void>;
  /**
   * Flushes and lets go. Idempotent; no handler is called after it. `isReplaced`: the actor goes on
   * with other handlers, which are opened next.
   */
  close(isReplaced: boolean): Promise<void>;
  /** What keeps it from answering though it runs, as a phrase for readiness; optional. */
  problem?(): string | undefined;
  /** Facts for the status page: plain data. */
  inspect(): Readonly<Record<string, unknown>>;
}

/**
 * What the runtime must know to run an actor. `create` is called at the start and after every
 * crash, and one incarnation shares nothing with the next. Bounds that are absent are those of
 * `ACTOR_BOUNDS`.
 */
export interface ActorDefinition {
  readonly name: string;
  readonly isWrite: (kind: string) => boolean;
  readonly create: (context: ActorContext) => ActorHandlers;
  readonly bounds?: Partial<ActorBounds>;
}

/** How much may wait for one actor, and how much of it is done at once. */
export interface ActorBounds {
  readonly readLane: LaneBounds;
  readonly writeLane: LaneBounds;
  /** Reads answered after one catch-up; keeps one turn of the loop in the milliseconds. */
  readonly readBatchMax: number;
  /** Writes in one commit, as the lane weighs them: bounds the time under the stream's lock. */
  readonly writeBatchMax: number;
  /** Pause between two rounds of background work. */
  readonly backgroundPeriodMs: number;
}

/** Every queue that API requests reach holds a burst of this many. */
export const BURST_DEPTH = 2_048;

/** Background work is for flushes that nobody waits for. */
export const BACKGROUND_PERIOD_MS = 1_000;

/**
 * A read lane holds a quarter of a second of the fastest machine's work, a write lane about as long
 * of commits; both far below what memory allows. The reserve lets an operator stop the overload.
 */
export const ACTOR_BOUNDS: ActorBounds = {
  readLane: { depthMax: 32_768, operatorReserve: 0 },
  writeLane: { depthMax: 4_096, operatorReserve: 256, waitMaxMs: 1_000, burstDepth: BURST_DEPTH },
  readBatchMax: 4_096,
  writeBatchMax: 512,
  backgroundPeriodMs: BACKGROUND_PERIOD_MS,
};

/** Deadlines when the asker names none. Reads: as long as a catch-up may take. */
export const READ_DEADLINE_MS = 2_500;
/** Writes: longer than the store's lock timeout of 3 s, so that the store's answer comes first. */
export const WRITE_DEADLINE_MS = 6_000;

/** Thrown by `refresh` or `write` when the view is worthless: replay, unready meanwhile. */
export class MustReopen extends Error {
  constructor(
    message: string,
    cause: unknown,
    /** What the asks of the batch are answered. */
    readonly code: 'store_unavailable' | 'outcome_unknown' = 'store_unavailable',
  ) {
    super(message, { cause });
    this.name = 'MustReopen';
  }
}
