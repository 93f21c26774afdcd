/** Writes a complete response: status, headers and body in one cork. */
import type { HttpResponse } from '../front/front-library.js';
import { statusLine } from '../problems/problem-details.js';

/** An array is written as repeated headers, as `Set-Cookie` requires. */
export type ResponseHeaders = Readonly<Record<string, string | readonly string[]>>;

export interface Response {
  readonly status: number;
  /** As `headerText` returns them. */
  readonly headers: string;
  /** '' for none. A Buffer is UTF-8. Undefined for a HEAD response of unknown length. */
  readonly body: string | Buffer | undefined;
  /** For a HEAD request: sends only the headers and the body's length. */
  readonly head: boolean;
  readonly close: boolean;
}

/** The size of the library's cork buffer. Larger writes are copied and buffered without limit. */
export const PIECE_BYTES_MAX = 16 * 1024;
/** The library allows CR and LF in values, which would permit header injection. */
const HEADER_VALUE = /^[\t -~]*$/;

/** Calls `onSent` when the library has accepted the whole response. */
export function writeResponse(res: HttpResponse, response: Response, onSent: () => void): void {
  const { body = '' } = response;
  if (!response.head && !response.close && body.length > PIECE_BYTES_MAX / 4) {
    const bytes = Buffer.isBuffer(body) ? body : Buffer.from(body, 'utf8');
    if (bytes.length > PIECE_BYTES_MAX) {
      writeInPieces(res, response, bytes, onSent);
      return;
    }
  }
  res.cork(() => {
    writeHead(res, response);
    if (response.head || hasNoBody(response.status)) endWithoutBody(res, response);
    else if (response.close) res.end(body, true);
    else res.end(body);
  });
  onSent();
}

/** Each header after a CRLF. Throws if a value is not ASCII or contains a line break. */
export function headerText(headers: ResponseHeaders): string {
  let text = '';
  for (const name in headers) {
    const value = headers[name] ?? '';
    if (typeof value === 'string') text += headerLine(name, value);
    else for (const one of value) text += headerLine(name, one);
  }
  return text;
}

function headerLine(name: string, value: string): string {
  if (!HEADER_VALUE.test(value)) throw new Error('a header value is not visible ASCII');
  return `\r\n${name}: ${value}`;
}

/** Call within a cork. Native calls are expensive, so one call writes the whole head. */
export function writeHead(res: HttpResponse, response: Pick<Response, 'status' | 'headers'>): void {
  res.writeStatus(statusLine(response.status) + response.headers);
}

/**
 * The raw text of a complete closing response, for `writeStatus`, which adds `HTTP/1.1 ` and a
 * final CRLF. For HEAD, that CRLF ends the headers; otherwise it is trailing whitespace in the
 * body.
 */
export function closingText(response: Response, wallMs: number): string {
  const { status, headers, head, body } = response;
  const date = new Date(wallMs).toUTCString();
  const lines = `${headers}\r\ndate: ${date}\r\nconnection: close\r\n`;
  const bytes = Buffer.byteLength(body ?? '', 'utf8');
  const length = body === undefined ? '' : `content-length: ${bytes + (head ? 0 : 2)}\r\n`;
  return `${statusLine(status)}${lines}${length}${head ? '' : `\r\n${body ?? ''}`}`;
}

/** These responses are also sent without a `content-length` (RFC 9110 §8.6). */
function hasNoBody(status: number): boolean {
  return status === 204 || status === 304;
}

/**
 * In this uWebSockets.js build, `endWithoutBody(length)` leaves the response open and breaks the
 * connection's next request. So the length is written as a header instead.
 */
function endWithoutBody(res: HttpResponse, response: Response): void {
  if (response.close) res.writeHeader('connection', 'close');
  if (!hasNoBody(response.status) && response.body !== undefined) {
    res.writeHeader('content-length', String(Buffer.byteLength(response.body, 'utf8')));
  }
  res.endWithoutBody();
}

function writeInPieces(
  res: HttpResponse,
  response: Response,
  bytes: Buffer,
  onSent: () => void,
): void {
  const writeFrom = (offset: number): boolean => {
    for (let at = offset; ; at = res.getWriteOffset()) {
      const piece = bytes.subarray(at, at + PIECE_BYTES_MAX);
      const [accepted, done] = res.tryEnd(piece, bytes.length);
      if (done) {
        onSent();
        return true;
      }
      if (!accepted) return false;
    }
  };
  res.onWritable(writeFrom);
  res.cork(() => {
    writeHead(res, response);
    writeFrom(0);
  });
}
