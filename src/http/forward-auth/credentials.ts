/**
 * Forward authentication (`forward-auth.ts`) is the same for devices, sessions and agent tokens,
 * except for how a credential is read and answered. Each of those modules implements that part
 * through this interface.
 */
import type { Problem } from '#runtime/problem.js';
import type { ProblemResponse } from '../callers/failed-attempts.js';
import type { HttpRequest } from '../front/http-server.js';
import type { Allowed } from './response.js';

export interface KnownCredentials {
  has(digest: string): boolean;
}

/**
 * How one kind of credential, such as a device's, is read and answered. `RequestData` is what must
 * be copied from a request for use after its handler has returned. `digest`, `capture` and
 * `missingCredentialError` run in that handler, with `currentHeaders`.
 */
export interface Credentials<Answer extends Allowed, RequestData> {
  /** The paths to serve, for any method. A trailing `/*` matches all subpaths. */
  readonly paths: readonly string[];

  /** The digest of the first credential to check; '' if the request has no plausible one. */
  digest(request: HttpRequest, known: KnownCredentials): string;

  /** Captures the request data for later use. Called after `digest`. */
  capture(request: HttpRequest): RequestData;

  /** The error for a request whose `digest` was ''. */
  missingCredentialError(): ProblemResponse;

  /** Builds the success response from the actor's packed authentication. */
  allowed(packed: string): Answer;

  /** After the actor denies a credential, returns the error to send or the next digest to try. */
  afterDenial(request: RequestData, denial: ProblemResponse): ProblemResponse | string;

  /**
   * Denies an authenticated caller. Without `request`, it evaluates the current handler's request.
   */
  authorize?(allowed: Answer, request?: RequestData): ProblemResponse | undefined;

  /** A URL to redirect to instead of sending the error. */
  redirectUrl?(request: RequestData, problem: Problem): string | undefined;
}
