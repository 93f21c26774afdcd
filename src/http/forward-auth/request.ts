/**
 * Reads the headers that forward authentication needs into one reused object, so that the hot path
 * allocates nothing for them.
 */
import type { HttpRequest } from '../front/http-server.js';
import type { RequestHeader } from '../request/header-names.js';

/** The current request's headers, filled by `readHeaders`. Valid only until its handler returns. */
export const currentHeaders = {
  authorization: '',
  authorizations: 0,
  /**
   * HTTP/2 clients may send several `Cookie` headers (RFC 9113 §8.2.3). They are joined into one.
   */
  cookie: '',
  accept: '',
  requestId: '',
  traceparent: '',
  forwarded: '',
  xForwardedFor: '',
};

/**
 * Notes one header. A single pass costs less than a lookup per header, and detects a repeated
 * `Authorization`. Switching on the length avoids most string comparisons.
 */
function noteHeader(name: RequestHeader, value: string): void {
  switch (name.length) {
    case 13:
      if (name === 'authorization') {
        currentHeaders.authorization = value;
        currentHeaders.authorizations += 1;
      }
      break;
    case 6:
      if (name === 'cookie') currentHeaders.cookie = joined(currentHeaders.cookie, '; ', value);
      else if (name === 'accept') currentHeaders.accept = value;
      break;
    case 12:
      if (name === 'x-request-id') currentHeaders.requestId = value;
      break;
    case 11:
      if (name === 'traceparent') currentHeaders.traceparent = value;
      break;
    case 15:
      if (name === 'x-forwarded-for')
        currentHeaders.xForwardedFor = joined(currentHeaders.xForwardedFor, ',', value);
      break;
    case 9:
      if (name === 'forwarded')
        currentHeaders.forwarded = joined(currentHeaders.forwarded, ',', value);
      break;
  }
}

/** Joins repeated headers into one list, without a leading separator that would add a hop. */
function joined(before: string, separator: string, value: string): string {
  return before === '' ? value : before + separator + value;
}

export function readHeaders({ headers }: HttpRequest): void {
  currentHeaders.authorization = '';
  currentHeaders.authorizations = 0;
  currentHeaders.cookie = '';
  currentHeaders.accept = '';
  currentHeaders.requestId = '';
  currentHeaders.traceparent = '';
  currentHeaders.forwarded = '';
  currentHeaders.xForwardedFor = '';
  for (let at = 0; at < headers.length; at += 2) {
    noteHeader(headers[at] as RequestHeader, headers[at + 1] as string);
  }
}
