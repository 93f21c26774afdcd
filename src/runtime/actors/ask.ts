/**
 * The interface for calling an actor over any transport: a MessagePort from an HTTP thread, a
 * direct call within a thread, or a simulated bus.
 */

import { type Failure, isFailure, toError } from '../failure.js';
import type { Clock } from '../time/clock.js';

/** Receives a call's response: exactly once, in the calling thread, after `ask` has returned. */
export interface ResponseSink {
  /**
   * `answer` is the actor's value or a `Failure`. `freshSinceMs` is the monotonic time at which a
   * read's catch-up, or a write's batch, began, or 0 if the response is exempt from the freshness
   * check. It has no meaning for a failure.
   */
  answered(answer: unknown, freshSinceMs: number): void;
}

export interface AskOptions {
  /**
   * The call may use the write queue's reserve. For calls that must get through an overload, such
   * as kills and revocations.
   */
  readonly operator?: boolean;
  /**
   * Concurrent calls are sent as one, and all receive its response. This suits reads that are
   * identical for all callers.
   */
  readonly shared?: boolean;
  /** Under load, calls wait for each other, to share a commit. See `gathered-writes.ts`. */
  readonly gathered?: boolean;
  /**
   * Any catch-up read that began at this monotonic time or later may serve the read. By default,
   * the catch-up read must begin after the call. See `read-ahead.ts`.
   */
  readonly sinceMs?: number;
  /** Replaces the usual deadline, for a kind of call whose work takes longer. */
  readonly timeoutMs?: number;
}

/** A reference to an actor, from any thread. Never throws: errors arrive as a `Failure`. */
export interface ActorRef {
  /**
   * Calls made in one event-loop iteration are sent together at its end, in one message per kind.
   * `payload` must be structured-cloneable.
   */
  ask(kind: string, payload: unknown, sink: ResponseSink, options?: AskOptions): void;
}

/** Fails a call that cannot be sent. Deferred, because a sink must not run within `ask`. */
export function rejectAsync(clock: Clock, sink: ResponseSink, reason: Failure): void {
  clock.afterTurn(() => sink.answered(reason, 0));
}

/** `ActorRef.ask` as a promise, for use off the hot path. A failure rejects with a `CodedError`. */
export function askForValue<Value>(
  ref: ActorRef,
  kind: string,
  payload: unknown,
  options?: AskOptions,
): Promise<Value> {
  return new Promise((resolve, reject) => {
    const sink: ResponseSink = {
      answered: (answer) => {
        if (isFailure(answer)) reject(toError(answer));
        else resolve(answer as Value);
      },
    };
    ref.ask(kind, payload, sink, options);
  });
}
