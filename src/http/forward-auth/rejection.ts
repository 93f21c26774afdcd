/** The responses of forward authentication that proxies pass on to the client. */
import type { ProblemResponse } from '../callers/failed-attempts.js';
import { PROBLEM_MEDIA_TYPE, problemDetails, problemHeaders } from '../problems/problem-details.js';
import { isNavigation, problemPage } from '../problems/problem-page.js';
import { headerText, type Response } from '../response/response.js';

type Written = Pick<Response, 'status' | 'headers' | 'body'>;

/** Problem details, or an error page if `accept` comes from a browser navigation. */
export function errorResponse(
  { problem, extras }: ProblemResponse,
  requestId: string,
  accept: string,
): Written {
  const details = problemDetails(problem, requestId, extras);
  const page = isNavigation(accept) ? problemPage(details) : undefined;
  const headers = headerText({
    ...(page?.headers ?? { 'content-type': PROBLEM_MEDIA_TYPE }),
    ...problemHeaders(problem, extras),
    'x-request-id': requestId,
  });
  return { status: details.status, headers, body: page?.text ?? JSON.stringify(details) };
}

export function redirection(location: string, requestId: string): Written {
  const headers = { location, 'cache-control': 'no-store', 'x-request-id': requestId };
  return { status: 302, headers: headerText(headers), body: '' };
}
