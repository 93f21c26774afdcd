/** Reads the headers of a forward-authentication request in one pass. */
import type { HttpRequest } from '../front/front-library.js';
import { announcesBody } from '../request/incoming-body.js';

/** The current request's headers, filled by `readHeaders`. Valid only until its handler returns. */
export const noted = {
  authorization: '',
  authorizations: 0,
  /** HTTP/2 clients may send several (RFC 9113 §8.2.3). They are joined into one. */
  cookie: '',
  accept: '',
  lengths: 0,
  hasBody: false,
  requestId: '',
  traceparent: '',
  forwarded: '',
  xForwardedFor: '',
};

/** One pass costs less than three lookups, and detects a repeated `Authorization`. */
function noteHeader(name: string, value: string): void {
  switch (name.length) {
    case 13:
      if (name === 'authorization') {
        noted.authorization = value;
        noted.authorizations += 1;
      }
      break;
    case 6:
      if (name === 'cookie') noted.cookie = joined(noted.cookie, '; ', value);
      else if (name === 'accept') noted.accept = value;
      break;
    case 14:
      if (name === 'content-length') {
        noted.lengths += 1;
        noted.hasBody ||= announcesBody(value, '');
      }
      break;
    case 17:
      if (name === 'transfer-encoding') noted.hasBody = true;
      break;
    case 12:
      if (name === 'x-request-id') noted.requestId = value;
      break;
    case 11:
      if (name === 'traceparent') noted.traceparent = value;
      break;
    case 15:
      if (name === 'x-forwarded-for') noted.xForwardedFor = joined(noted.xForwardedFor, ',', value);
      break;
    case 9:
      if (name === 'forwarded') noted.forwarded = joined(noted.forwarded, ',', value);
      break;
  }
}

/** Joins repeated headers into one list, without an empty element that would count as a hop. */
function joined(before: string, separator: string, value: string): string {
  return before === '' ? value : before + separator + value;
}

export function readHeaders(req: HttpRequest): void {
  noted.authorization = '';
  noted.authorizations = 0;
  noted.cookie = '';
  noted.accept = '';
  noted.lengths = 0;
  noted.hasBody = false;
  noted.requestId = '';
  noted.traceparent = '';
  noted.forwarded = '';
  noted.xForwardedFor = '';
  req.forEach(noteHeader);
}
