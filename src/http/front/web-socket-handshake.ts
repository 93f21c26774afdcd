/** Which requests may become a WebSocket connection (RFC 6455 §4.2.1), on either front end. */
import type { RequestHeader } from '../request/header-names.js';
import type { HttpRequest } from './http-server.js';

const KEY = /^[+/0-9A-Za-z]{22}==$/;
/** Only for ASCII does the string length equal the header's length in bytes. */
const ASCII = /^[\t -~]*$/;

/** The native library's rule for giving a request to a WebSocket route. */
export function isUpgradeRequest(request: HttpRequest): boolean {
  return request.method === 'GET' && request.header('sec-websocket-key')?.length === 24;
}

/**
 * Whether a request is a valid handshake. The native library would upgrade any request with a key.
 * If the request also asks to close, the library closes it mid-upgrade and crashes the process. It
 * treats any first `Connection` header of five bytes as `close`.
 */
export function isValidHandshake(request: HttpRequest): boolean {
  const first = request.header('connection') ?? '';
  const connection = tokensOf(request, 'connection');
  return (
    !request.hasBody &&
    request.header('expect') === undefined &&
    KEY.test(request.header('sec-websocket-key') ?? '') &&
    isOnly(tokensOf(request, 'upgrade'), 'websocket') &&
    isOnly(tokensOf(request, 'sec-websocket-version'), '13') &&
    connection.includes('upgrade') &&
    !connection.includes('close') &&
    ASCII.test(first) &&
    first.length !== 'close'.length
  );
}

/** The comma-separated values of all headers with this name, in lower case. */
function tokensOf({ headers }: HttpRequest, name: RequestHeader): string[] {
  return headers
    .filter((_value, at) => at % 2 === 1 && headers[at - 1] === name)
    .flatMap((value) => value.toLowerCase().split(','))
    .map((word) => word.trim())
    .filter((word) => word !== '');
}

function isOnly(words: readonly string[], word: string): boolean {
  return words.length === 1 && words[0] === word;
}
