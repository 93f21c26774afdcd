/**
 * Response heads as text. A call into the library is expensive, and it writes a status verbatim,
 * between `HTTP/1.1 ` and a CRLF. So one call writes a whole head, or a whole response.
 */

import { reasonPhrase } from '../../problems/problem-details.js';
import {
  type CompleteResponse,
  lengthOf,
  REQUEST_ID_HEADER,
  type ResponseHead,
} from '../../response/response.js';

export const CLOSE_LINE = '\r\nconnection: close';

/**
 * Converts text beyond ASCII to bytes. The library sends a string in Latin-1 if V8 stores it that
 * way (uNetworking/uWebSockets.js#1280). Heads are always ASCII.
 */
export function asciiOrBytes(text: string | Buffer): string | Buffer {
  if (typeof text !== 'string' || Buffer.byteLength(text) === text.length) return text;
  return Buffer.from(text);
}

/** Returns a head's text, from the status code to the end of the last header's value. */
export function headText(head: ResponseHead, requestId: string): string {
  head.encoded ??= encoded(head);
  return head.encoded + requestId;
}

function encoded({ status, fields }: ResponseHead): string {
  const lines = [`${status} ${reasonPhrase(status)}`];
  for (let at = 0; at < fields.length; at += 2) lines.push(`${fields[at]}: ${fields[at + 1]}`);
  lines.push(`${REQUEST_ID_HEADER}: `);
  return lines.join('\r\n');
}

/** The `content-length` of a response whose body is not sent, or '' if it has none. */
export function lengthLine(response: CompleteResponse): string {
  const length = lengthOf(response);
  return length === undefined ? '' : `\r\ncontent-length: ${length}`;
}

/**
 * A whole closing response, except for the CRLF that the library adds. A body is sent as one chunk,
 * because chunked encoding ends with a CRLF anyway.
 */
export function closingBytes(
  response: CompleteResponse,
  request: { readonly id: string; readonly isHead: boolean; readonly wallMs: number },
): Buffer {
  const date = new Date(request.wallMs).toUTCString();
  const head = `${headText(response.head, request.id)}\r\ndate: ${date}${CLOSE_LINE}`;
  const length = lengthOf(response);
  if (request.isHead || !length) return Buffer.from(`${head}${lengthLine(response)}\r\n`);
  return Buffer.concat([
    Buffer.from(`${head}\r\ntransfer-encoding: chunked\r\n\r\n${length.toString(16)}\r\n`),
    Buffer.from(response.body ?? ''),
    Buffer.from('\r\n0\r\n'),
  ]);
}
