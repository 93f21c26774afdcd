/**
 * The hot-path messages between threads: calls, responses and broadcasts. The control
 * interface is separate (`../threads/thread-control.ts`, comlink).
 */

/** To an actor thread: the calls of one kind that were made in one event-loop iteration. */
export interface AskMessage {
  readonly type: 'ask';
  /** A sequence number per channel, repeated in the responses. */
  readonly group: number;
  readonly actor: string;
  readonly kind: string;
  readonly operator: boolean;
  /** Monotonic time, which all threads share, after which the calls must not run. */
  readonly deadlineMs: number;
  /** The latest `AskOptions.sinceMs` of the calls. Either all have one, or none. */
  readonly sinceMs?: number;
  readonly payloads: readonly unknown[];
}

/** To every HTTP thread: an actor's broadcast, in order with its responses on the same port. */
export interface PublishMessage {
  readonly type: 'publish';
  readonly actor: string;
  readonly message: unknown;
}

export type FromActorThread = ResponseMessage | PublishMessage;

/** Responses to some or all calls of one group. */
export interface ResponseMessage {
  readonly type: 'answer';
  readonly group: number;
  /** The positions of these calls in the group. Absent if they are all of them, in order. */
  readonly indexes?: readonly number[];
  readonly answers: readonly unknown[];
  /** The oldest `freshSinceMs` of these responses: see `ResponseSink.answered`. */
  readonly freshSinceMs: number;
}
