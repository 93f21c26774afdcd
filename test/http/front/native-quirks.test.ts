/** What the library does with the requests in `docs/reference/limits.md`. */
import t from 'tap';
import { headOf } from '../../fixtures/http/wire-client.js';
import { appliesHere } from '../../fixtures/restricted.js';
import { startProbe } from './fixtures/probe-client.js';
import { echoOf } from './fixtures/probe-server.js';

/** The server is in this thread, so a response that has not come by then will not come. */
const SILENCE_MS = 100;
const CHUNKED = headOf('POST /echo', 'Transfer-Encoding: chunked');
const PLAIN = headOf('GET /echo');

/** The pieces of each request, which arrive separately, and the response's status. */
const QUIRKS: Record<string, [pieces: string[], status: number | 'none']> = {
  '99 headers': [[headOf('GET /echo', ...Array(98).fill('A: b'))], 431],
  'an underscore in a name': [[headOf('GET /echo', 'a_b: c')], 200],
  'a space in a name': [[headOf('GET /echo', 'a b: c')], 400],
  'an oversized head in one read': [[headOf('GET /echo', `A: ${'b'.repeat(17_000)}`)], 431],
  'HTTP/1.0': [[PLAIN.replace('1.1', '1.0')], 505],
  'a control character': [[headOf('GET /echo', 'A: b\x01c')], 400],
  'a folded header': [[headOf('GET /echo', 'A: b', ' c')], 400],
  'no header': [['GET /echo HTTP/1.1\r\n\r\n'], 400],
  'a trailer': [[`${CHUNKED}0\r\nA: b\r\n\r\n`], 505],
  'an absolute target': [[headOf('GET http://a/echo')], 505],
  'a chunk extension': [[`${CHUNKED}1;a=b\r\nc\r\n0\r\n\r\n`], 'none'],
  'an invalid chunk size': [[`${CHUNKED}z\r\n`], 400],
  'an empty first line': [[`\r\n${PLAIN}`], 'none'],
  'an invalid request line': [['GET\r\nHost: a\r\n\r\n'], 'none'],
  'a split request line': [[PLAIN.slice(0, 7), PLAIN.slice(7)], 200],
  'a request behind a pending one': [[headOf('GET /bytes?later=0') + PLAIN], 'none'],
};

t.test('the library treats unusual requests as documented', async (t) => {
  if (!appliesHere(t, 'the native library’s quirks')) return;
  const { connect } = await startProbe(t);
  const other = await connect();
  for (const [name, [pieces, expected]] of Object.entries(QUIRKS)) {
    const client = await connect();
    for (const piece of pieces) {
      client.write(piece);
      // After these round trips, the server has accepted the connection and read the piece.
      for (let trip = 0; trip < 2; trip += 1) await other.write(PLAIN).next();
    }
    const response = await client.next('GET', expected === 'none' ? SILENCE_MS : undefined);
    t.equal(response?.status ?? 'none', expected, name);
  }
  const response = await other.write(headOf('GET /echo?é東', 'X-Name: éaéaé')).next();
  const echo = echoOf('GET', '/echo?é東', ['x-name', 'aéa'], Buffer.alloc(0));
  t.equal(String(response?.body), echo, 'a URL is UTF-8, and a value loses its outer accents');
});
