/** Headers, bodies and frames at each limit, and one over it. */
import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { CLIENT_FRAME_BYTES_MAX, CLOSE } from '#actors/gateways/push/frames.js';
import { call, hasCompleteResponse, rawRequest } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, CREDENTIAL, startFront, until } from '../fixtures/http/http-front.js';
import { PushFront } from '../fixtures/http/push-front.js';
import { IS_PORTABLE } from '../fixtures/http/tested-front.js';
import { matches } from '../fixtures/match.js';

/** The limit for request line and headers (docs/operations/reverse-proxies.md). */
const HEAD_BYTES_MAX = 16 * 1024;
/** Node's parser counts the URL and the headers, but not their delimiters. */
const NOT_COUNTED = IS_PORTABLE ? 'GET  HTTP/1.1\r\n: \r\n: \r\n: \r\n\r\n'.length : 0;
/** The library's limit. Beyond it, it does not respond (test/http/raw-sockets.test.ts). */
const HEADERS_MAX = 98;
const BODY_BYTES_MAX = 64 * 1024;
const CHUNK_BYTES = 16 * 1024;

const CREDENTIALS = `Authorization: Bearer ${CREDENTIAL}`;
const REQUEST_HEAD = `GET /api/v1/auth/device HTTP/1.1\r\nHost: a\r\n${CREDENTIALS}\r\n`;

async function start(t: Test): Promise<number> {
  const front = await startFront();
  t.teardown(() => front.close());
  return front.port;
}

/** A request head of exactly this size, including the empty line. */
function headOf(bytes: number): string {
  const beginning = `${REQUEST_HEAD}X-Padding: `;
  return `${beginning}${'p'.repeat(bytes - beginning.length - 4)}\r\n\r\n`;
}

/** A gap that usually makes the server read the pieces separately. */
const APART_MS = 20;

/** Sends the pieces in sequence and returns the response's status line. */
function inPieces(port: number, pieces: readonly string[], apartMs = APART_MS): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1').setNoDelay(true);
    let text = '';
    socket.on('error', reject);
    socket.on('close', () => resolve(text.split('\r\n')[0] ?? ''));
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
      if (hasCompleteResponse(text)) socket.destroy();
    });
    const rest = [...pieces];
    const next = (): void => {
      if (socket.destroyed || rest.length === 0) return;
      socket.write(rest.shift() ?? '');
      // Read first: a write to a server that has responded and closed would discard the response.
      setTimeout(() => setImmediate(next), apartMs);
    };
    next();
  });
}

/**
 * The status line for a head whose halves the server reads separately. A busy machine may deliver
 * both in one read, in which case they may fit, so this resends them with growing gaps.
 */
async function readApart(port: number, halves: readonly string[]): Promise<string> {
  let line = '';
  for (let apartMs = APART_MS; apartMs <= 64 * APART_MS; apartMs *= 4) {
    line = await inPieces(port, halves, apartMs);
    if (!line.includes(' 200 ')) break;
  }
  return line;
}

t.test('a 16 KB head is always accepted, and a larger one only in a single read', async (t) => {
  const port = await start(t);
  const halves = (bytes: number): string[] => [
    headOf(bytes).slice(0, bytes / 2),
    headOf(bytes).slice(bytes / 2),
  ];
  t.match(await inPieces(port, [headOf(HEAD_BYTES_MAX)]), / 200 /);
  t.match(await inPieces(port, halves(HEAD_BYTES_MAX)), / 200 /);
  for (const bytes of [HEAD_BYTES_MAX + NOT_COUNTED + 1, 2 * HEAD_BYTES_MAX, 15 * HEAD_BYTES_MAX]) {
    t.match(await readApart(port, halves(bytes)), / 431 /, `${bytes} bytes`);
    t.match(await inPieces(port, [headOf(bytes)]), / (200|431) /, 'as one piece it may fit');
  }
});

t.test('the library’s maximum number of headers is accepted', async (t) => {
  const port = await start(t);
  const head = `${REQUEST_HEAD}${'X: y\r\n'.repeat(HEADERS_MAX - 2)}\r\n`;
  t.match((await rawRequest(port, head)).text, / 200 /);
});

t.test('a body of 64 KB is read, by length and in chunks; one byte more is 413', async (t) => {
  const port = await start(t);
  const head =
    'POST /api/v1/enrollment-tokens HTTP/1.1\r\nHost: a\r\nContent-Type: application/json\r\n' +
    `Authorization: Bearer ${ADMIN_TOKEN}\r\n`;
  for (const [bytes, status] of [
    [BODY_BYTES_MAX, / 201 /],
    [BODY_BYTES_MAX + 1, / 413 /],
  ] as const) {
    const body = `{"user":"ann"${' '.repeat(bytes - 14)}}`;
    const chunks: string[] = [];
    for (let at = 0; at < bytes; at += CHUNK_BYTES) {
      const chunk = body.slice(at, at + CHUNK_BYTES);
      chunks.push(`${chunk.length.toString(16)}\r\n${chunk}\r\n`);
    }
    const chunked = `${head}Transfer-Encoding: chunked\r\n\r\n`;
    const whole = `${bytes.toString(16)}\r\n${body}\r\n`;
    const end = '0\r\n\r\n';
    const withLength = [`${head}Content-Length: ${bytes}\r\n\r\n`, body];
    matches(t, await inPieces(port, withLength), status, `${bytes} bytes by length`);
    matches(t, await inPieces(port, [chunked, whole, end]), status, `${bytes} bytes in one chunk`);
    matches(t, await inPieces(port, [chunked, ...chunks, end]), status, `${bytes} bytes in chunks`);
  }
});

t.test('idempotency keys are limited to 255 characters, and request IDs to 128', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const mint = (key: string) =>
    call(front.url, 'POST', '/api/v1/enrollment-tokens', {
      bearer: ADMIN_TOKEN,
      body: { user: 'ann' },
      headers: { 'idempotency-key': key },
    });
  t.equal((await mint('k'.repeat(255))).status, 201);
  matches(t, await mint('k'.repeat(256)), { status: 400, json: { code: 'headers_invalid' } });
  const named = async (id: string): Promise<string | undefined> =>
    (await call(front.url, 'GET', '/healthz', { headers: { 'x-request-id': id } })).headers[
      'x-request-id'
    ];
  t.equal(await named('r'.repeat(128)), 'r'.repeat(128));
  t.not(await named('r'.repeat(129)), 'r'.repeat(129));
});

t.test('a WebSocket client’s frames are limited to 256 bytes', async (t) => {
  const push = await PushFront.start();
  t.teardown(() => push.close());
  await until(() => push.front.server.snapshot().push?.version === 0);
  const frameOf = (bytes: number): string => '{"type":"ack","version":0}'.padEnd(bytes, ' ');
  const fits = await push.open();
  const over = await push.open();
  const far = await push.open();
  for (const client of [fits, over, far]) await until(() => client.frames.length > 0);
  fits.send(frameOf(CLIENT_FRAME_BYTES_MAX));
  over.send(frameOf(CLIENT_FRAME_BYTES_MAX + 1));
  far.send(frameOf(60_000));
  await Promise.all([over.ended, far.ended]);
  t.equal(over.closed?.code, CLOSE.protocol);
  push.kill('a');
  await until(() => fits.list.version === 1);
  t.equal(fits.closed, undefined);
});
