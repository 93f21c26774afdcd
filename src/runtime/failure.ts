/**
 * Errors passed between actors, threads and callers. Structured cloning loses an error's class, so
 * it crosses threads as a plain `Failure`, and is a `CodedError` only within a thread.
 */

/** The runtime's own error codes. Other layers add theirs. */
export const RUNTIME_CODES = [
  /** The read or write queue is full, usually because the load exceeds the actor's capacity. */
  'overloaded',
  /** The call passed its deadline and changed nothing. */
  'deadline_exceeded',
  /** The actor or its thread died while the call was pending, and nothing was committed. */
  'actor_restarted',
  /** A commit was sent and its response was lost, so it may have been applied. */
  'outcome_unknown',
  /** The response was based on state older than `FRESHNESS_MAX_MS`. */
  'stale',
  /** A bug: the handler threw something without a code. The log has the cause. */
  'internal_error',
] as const;
/** Lets the compiler check that the HTTP error catalog covers every code. */
export type RuntimeCode = (typeof RUNTIME_CODES)[number];

/** A cause that programs act on, and that is more specific than the error's code. */
export type Condition = 'disk_full' | 'database_disk_full' | 'token_revoked' | 'holder_ended';

/** An object that an error's sentence names, for the programs that need to look it up. */
export interface FailureTarget {
  readonly kind: string;
  readonly id: string;
}

/** The plain form of a `CodedError`, which can cross threads. */
export interface Failure {
  /** The stable code, which the HTTP error catalog maps to a status. */
  readonly failure: string;
  /** A sentence for the caller. Never contains a secret or a received value. */
  readonly detail?: string;
  readonly retryAfterSeconds?: number;
  /** The user or object concerned, for the log only: names and IDs, never a secret. */
  readonly about?: string;
  readonly condition?: Condition;
  readonly target?: FailureTarget;
}

export interface CodedErrorOptions extends Pick<Failure, 'retryAfterSeconds' | 'about' | 'target'> {
  readonly cause?: unknown;
  readonly condition?: Condition | undefined;
}

export class CodedError extends Error {
  constructor(
    readonly code: string,
    message: string,
    options: CodedErrorOptions = {},
  ) {
    super(message, options.cause === undefined ? {} : { cause: options.cause });
    this.name = 'CodedError';
    this.retryAfterSeconds = options.retryAfterSeconds;
    this.about = options.about;
    this.condition = options.condition;
    this.target = options.target;
  }
  readonly condition: Condition | undefined;
  readonly retryAfterSeconds: number | undefined;
  readonly about: string | undefined;
  readonly target: FailureTarget | undefined;
}

/**
 * Creates a `Failure`. Absent fields are omitted instead of set to `undefined`, so that a failure
 * compares equal after a JSON round trip or a structured clone.
 */
export function failure(code: string, detail?: string, retryAfterSeconds?: number): Failure {
  return {
    failure: code,
    ...(detail === undefined ? {} : { detail }),
    ...(retryAfterSeconds === undefined ? {} : { retryAfterSeconds }),
  };
}

/**
 * Whether a response is a `Failure`. Only the field `failure` is checked, so no successful response
 * may have a field of that name.
 */
export function isFailure(value: unknown): value is Failure {
  return typeof value === 'object' && value !== null && 'failure' in value;
}

/**
 * Converts an error for another thread. One without a code becomes `internal_error`, and its
 * message is not passed on.
 */
export function toFailure(error: unknown): Failure {
  if (!(error instanceof CodedError)) return failure('internal_error');
  const plain = failure(error.code, error.message, error.retryAfterSeconds);
  const { about, condition, target } = error;
  return {
    ...plain,
    ...(about !== undefined && { about }),
    ...(condition && { condition }),
    ...(target && { target }),
  };
}

export function toError({ failure: code, detail, ...others }: Failure): CodedError {
  return new CodedError(code, detail ?? code, others);
}

/** An error's stack and those of its causes, for the log. */
export function describe(error: unknown): string {
  if (!(error instanceof Error)) return 'a value that is not an Error was thrown';
  const own = error.stack ?? `${error.name}: ${error.message}`;
  return error.cause === undefined ? own : `${own}\ncaused by ${describe(error.cause)}`;
}
