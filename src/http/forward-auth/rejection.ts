/** The responses of forward authentication that proxies pass on to the client. */
import type { ProblemResponse } from '../callers/failed-attempts.js';
import { PROBLEM_MEDIA_TYPE, problemDetails, problemHeaders } from '../problems/problem-details.js';
import { isNavigation, problemPage } from '../problems/problem-page.js';
import { type CompleteResponse, ResponseHead } from '../response/response.js';

/** Problem details, or an error page if `accept` comes from a browser navigation. */
export function errorResponse(
  { problem, extras }: ProblemResponse,
  requestId: string,
  accept: string,
): CompleteResponse {
  const details = problemDetails(problem, requestId, extras);
  const page = isNavigation(accept) ? problemPage(details) : undefined;
  const headers = {
    ...(page?.headers ?? { 'content-type': PROBLEM_MEDIA_TYPE }),
    ...problemHeaders(problem, extras),
  };
  const body = page?.text ?? JSON.stringify(details);
  return { head: new ResponseHead(details.status, headers), body };
}

export function redirection(location: string): CompleteResponse {
  return { head: new ResponseHead(302, { location, 'cache-control': 'no-store' }), body: '' };
}
