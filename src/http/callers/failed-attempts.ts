/**
 * Rate limiting of failed authentication. An invalid credential is counted first, and gets its own
 * error only while its address is under the limit. A valid credential never waits for the limiter
 * and is accepted from any address.
 */
import type { ResponseSink } from '#runtime/actors/ask.js';
import { isFailure } from '#runtime/failure.js';
import type { Problem } from '#runtime/problem.js';
import { HttpProblem, type ProblemExtras } from '../problems/problem-details.js';
import { httpProblems, problemOfCode } from '../problems/problems.js';
import { rateLimitKey } from '../request/client-address.js';
import { FAILURE_CLASSES, type FailedAttempt, type FailureClass } from './failure-classes.js';

/** Counts failed attempts, and responds with a failure once an address exceeds its limit. */
export interface FailureCounter {
  failed(attempt: FailedAttempt, sink: ResponseSink): void;
}

export interface ProblemResponse {
  readonly problem: Problem;
  readonly extras: ProblemExtras;
  /** The user or object that the error concerns, for the log. */
  readonly about?: string;
}

/**
 * Returns the class under which a problem counts as a failed attempt, or undefined if it is none: a
 * missing credential is not a guess, and a 403 implies a valid one. `error` is the exception that
 * caused the problem.
 */
export function failureClassOf(problem: Problem, error?: unknown): FailureClass | undefined {
  if (error instanceof TokenUnknown) return error.failureClass;
  return FAILURE_CLASSES.find((one) => one === problem.failedAttempt);
}

/**
 * `token_unknown`, counted under its own failure class, so that a forgotten gateway or SCIM client
 * does not lock out an administrator at the same address.
 */
export class TokenUnknown extends HttpProblem {
  constructor(readonly failureClass: FailureClass) {
    super(httpProblems.token_unknown);
  }
}

/**
 * Counts the failure, then calls `respond` once, asynchronously, with the original error,
 * `too_many_failures`, or a 503 if the limiter is unavailable, so that guessing fails closed.
 */
export function countFailure(
  counter: FailureCounter,
  failureClass: FailureClass,
  client: string,
  response: ProblemResponse,
  respond: (response: ProblemResponse) => void,
): void {
  const attempt = { class: failureClass, address: rateLimitKey(client) };
  counter.failed(attempt, {
    answered: (counted) => {
      if (!isFailure(counted)) return respond(response);
      const { retryAfterSeconds } = counted;
      const extras = retryAfterSeconds === undefined ? {} : { retryAfterSeconds };
      respond({ problem: problemOfCode(counted.failure), extras });
    },
  });
}
