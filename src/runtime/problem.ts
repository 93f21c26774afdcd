/**
 * Declares API errors. Each problem is defined once, with everything that the response, the OpenAPI
 * document and `docs/reference/errors.md` need. Actors reject requests with it, and routes list it.
 */
import { type CodedError, type Failure, failure, toError } from './failure.js';

export interface ProblemFacts {
  readonly status: number;
  readonly title: string;
  /** The default sentence for the caller. */
  readonly detail?: string;
  /**
   * The default delay after which the same request can succeed. Absent if a retry is useless. Every
   * 503 has one.
   */
  readonly retryAfterSeconds?: number;
  /**
   * Marks an invalid credential, which counts as a failed attempt. The value is its `FailureClass`.
   */
  readonly failedAttempt?: string;
  /** What the error means, for the reference. It is Markdown, as is `usualCause`. */
  readonly meaning: string;
  readonly usualCause: string;
}

/** A declared error. Its code is stable; its texts are for humans and may change. */
export interface Problem<Code extends string = string> extends ProblemFacts {
  readonly code: Code;
}

/** Problems by code, so that a misspelled code does not compile. */
export type Problems<Code extends string> = { readonly [Each in Code]: Problem<Each> };

/** Declares problems by their codes. Each code may be declared only once in all of Halos. */
export function problems<Code extends string>(
  facts: Readonly<Record<Code, ProblemFacts>>,
): Problems<Code> {
  const named = Object.entries<ProblemFacts>(facts).map(([code, of]) => [code, { code, ...of }]);
  return Object.fromEntries(named) as Problems<Code>;
}

/** The problem as a `Failure` to return. `detail` reaches the caller, so it holds no secret. */
export function problemFailure(problem: Problem, detail = problem.detail): Failure {
  return failure(problem.code, detail, problem.retryAfterSeconds);
}

export function problemError(problem: Problem, detail = problem.detail): CodedError {
  return toError(problemFailure(problem, detail));
}
