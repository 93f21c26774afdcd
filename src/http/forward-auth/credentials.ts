/** What a stream supplies to forward authentication: how to read and answer its credentials. */
import type { Problem } from '../../runtime/problem.js';
import type { ProblemResponse } from '../callers/failed-attempts.js';
import type { HttpRequest } from '../front/front-library.js';
import type { Allowed } from './response.js';

/** Whose credentials were good a moment ago. */
export interface KnownCredentials {
  has(digest: string): boolean;
}

/**
 * `Asked` is what the stream needs of a request that is not answered within its own handler. What
 * has no `asked` among its parameters is called within that handler, and reads `noted`.
 */
export interface Credentials<Answer extends Allowed, Asked> {
  /** Served for any method; a path that ends in `/*` has all below it. */
  readonly paths: readonly string[];

  /** Of the credential to ask about first; '' when there is none that could be good. */
  digest(req: HttpRequest, known: KnownCredentials): string;

  /** Called after `digest`. */
  asked(method: string, req: HttpRequest): Asked;

  /** Why a request is refused without asking anybody: `digest` was ''. */
  refusal(): ProblemResponse;

  /** Makes the answer of what the actor packed. */
  allowed(packed: string): Answer;

  /** What is answered when the actor refuses, or the digest that is to be asked about next. */
  afterDenial(asked: Asked, refusal: ProblemResponse): ProblemResponse | string;

  /** Why somebody who was let in may not go on; without `asked`: in this handler's request. */
  objection?(allowed: Answer, asked?: Asked): ProblemResponse | undefined;

  /** Where a refused client is sent instead. */
  elsewhere?(asked: Asked, problem: Problem): string | undefined;
}
