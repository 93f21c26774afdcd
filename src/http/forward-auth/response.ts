/** The success response of forward authentication: built once, written in few native calls. */

import type { HttpResponse } from '../front/front-library.js';

/** A prebuilt success response, complete except for the request ID. */
export interface Allowed {
  /** The header text, from the value of the first header up to the value of `x-request-id`. */
  readonly headers: string;
  readonly body: string;
}

const FIRST_HEADER = 'content-type';

/** `identity` holds the headers that name the caller, in visible ASCII. `body` is JSON. */
export function allowedResponse(identity: Readonly<Record<string, string>>, body: string): Allowed {
  const lines = Object.entries(identity).map(([name, value]) => `\r\n${name}: ${value}`);
  return {
    headers: `application/json${lines.join('')}\r\ncache-control: no-store\r\nx-request-id: `,
    body,
  };
}

/** The response being written. `writeCorked` reads it, so that corking needs no closure. */
let writing: { res: HttpResponse; headers: string; body: string; head: boolean; close: boolean };

/** Writes the response in one piece, from outside the request's handler. */
export function corkAllowed(answer: typeof writing): void {
  writing = answer;
  answer.res.cork(writeCorked);
}

function writeCorked(): void {
  const { res, headers, body, head, close } = writing;
  writeAllowed(res, headers, body, head, close);
}

/** Must be called within a cork. The library corks each request's handler. */
export function writeAllowed(
  res: HttpResponse,
  headers: string,
  body: string,
  head: boolean,
  close: boolean,
): void {
  if (head) {
    const length = String(Buffer.byteLength(body, 'utf8'));
    // Given a length, `endWithoutBody` would not end the response; see `response/response.ts`.
    const rest = close ? `\r\nconnection: close` : '';
    res.writeHeader(FIRST_HEADER, `${headers}\r\ncontent-length: ${length}${rest}`);
    res.endWithoutBody();
    return;
  }
  res.writeHeader(FIRST_HEADER, headers);
  if (close) res.end(body, true);
  else res.end(body);
}
