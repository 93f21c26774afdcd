/**
 * Rate limiting of failed authentication. An invalid credential is counted first, and gets its own
 * error only while its address is under the limit. A valid credential never waits for the limiter
 * and is accepted from any address.
 */
import type { AnswerSink } from '../../runtime/actors/ask.js';
import { isFailure } from '../../runtime/failure.js';
import type { Problem } from '../../runtime/problem.js';
import { HttpProblem, type ProblemExtras } from '../problems/problem-details.js';
import { httpProblems, problemOfCode } from '../problems/problems.js';
import { addressCounted } from '../request/client-address.js';
import { FAILURE_CLASSES, type FailedAttempt, type FailureClass } from './failure-classes.js';

/** Who counts failed attempts: answers with a failure when an address has had too many. */
export interface FailureCounter {
  failed(attempt: FailedAttempt, sink: AnswerSink): void;
}

/** A problem that is about to be answered. */
export interface ProblemResponse {
  readonly problem: Problem;
  readonly extras: ProblemExtras;
  /** See `Failure.about`. */
  readonly about?: string;
}

/**
 * The class that a problem counts under; undefined when it is no failed attempt: a missing
 * credential is no guess, and whoever gets a 403 has shown one that is real. `error` is what the
 * problem was made of.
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
 * Counts the failure and calls `answer` once, in a later turn, with what to answer instead: the
 * refusal itself, `too_many_failures`, or why the limiter could not be asked. The last is a 503
 * where nobody knows whether the address may still guess.
 */
export function countFailure(
  counter: FailureCounter,
  failureClass: FailureClass,
  client: string,
  refusal: ProblemResponse,
  answer: (refusal: ProblemResponse) => void,
): void {
  const attempt = { class: failureClass, address: addressCounted(client) };
  counter.failed(attempt, {
    answered: (counted) => {
      if (!isFailure(counted)) return answer(refusal);
      const { retryAfterSeconds } = counted;
      const extras = retryAfterSeconds === undefined ? {} : { retryAfterSeconds };
      answer({ problem: problemOfCode(counted.failure), extras });
    },
  });
}
