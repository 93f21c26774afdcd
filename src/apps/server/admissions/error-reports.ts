/**
 * Converts one admission's error to its entry in the response. The request as a whole still
 * succeeds.
 */
import {
  countFailure,
  type FailureCounter,
  failureClassOf,
} from '#http/callers/failed-attempts.js';
import { isRetryable } from '#http/problems/problem-details.js';
import { type ExchangeHost, problemOf } from '#http/routes/exchange.js';
import type { RouteContext } from '#http/routes/route.js';
import { CodedError, describe } from '#runtime/failure.js';

export function errorReporter(
  host: ExchangeHost,
  failures: FailureCounter,
): RouteContext['reportOf'] {
  return async (error, address) => {
    let response = problemOf(error, host.catalog);
    if (response.problem.status === 500) {
      host.log.error({ error: describe(error) }, 'Unexpected error in an admission.');
    }
    const kind = failureClassOf(response.problem, error);
    if (kind !== undefined && address !== undefined) {
      const client = host.addresses.ofReported(address);
      response = await new Promise((done) => countFailure(failures, kind, client, response, done));
    }
    const { problem, extras } = response;
    const detail = extras.detail ?? problem.detail ?? `${problem.title}.`;
    const { condition } = extras;
    const retryable = problem.status >= 500 && isRetryable(problem);
    const kill = error instanceof CodedError ? error.target : undefined;
    return {
      code: problem.code,
      detail,
      retryable,
      ...(condition !== undefined && { condition }),
      ...(kill && { kill }),
    };
  };
}
