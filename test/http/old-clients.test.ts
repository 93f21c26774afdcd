/** Requests that only Node's parser serves. The native library rejects them or disconnects. */
import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { rawRequest } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, type Front, startFront } from '../fixtures/http/http-front.js';
import { IS_PORTABLE } from '../fixtures/http/tested-front.js';
import { matches } from '../fixtures/match.js';

const HEAD = `GET /api/v1/devices HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${ADMIN_TOKEN}\r\n`;

/** Sends a request, half-closes, and reads until the server closes. */
function responseTo({ port }: Front, request: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
    let text = '';
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
    });
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(text));
    socket.on('end', () => socket.end());
    socket.end(request);
  });
}

async function start(t: Test): Promise<Front> {
  const front = await startFront();
  t.teardown(() => front.close());
  return front;
}

t.test('a half-closed client gets a delayed response only on the portable server', async (t) => {
  const front = await start(t);
  const { respond } = front.actor;
  front.actor.respond = (call) => {
    const answer = respond(call)?.answer;
    // After a stall, timers run before sockets are read, and the half-close must be read first.
    setTimeout(() => setImmediate(() => call.sink.answered(answer, 0)), 100);
    return undefined;
  };
  const response = await responseTo(front, `${HEAD}\r\n`);
  if (IS_PORTABLE) t.match(response, /^HTTP\/1\.1 200 /);
  else t.equal(response, '', 'no response from an async route');
  t.match(await responseTo(front, 'GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n'), /^HTTP\/1\.1 200 /);
});

t.test('an empty line before a request is accepted only by the portable server', async (t) => {
  const response = await responseTo(await start(t), `\r\n${HEAD}\r\n`);
  matches(t, response, IS_PORTABLE ? /^HTTP\/1\.1 200 / : '');
});

t.test('HTTP/1.0 is served only by the portable server, which then closes', async (t) => {
  const response = await responseTo(await start(t), 'GET /healthz HTTP/1.0\r\n\r\n');
  matches(t, response, IS_PORTABLE ? /^HTTP\/1\.1 200 .*connection: close/is : /^HTTP\/1\.1 505 /);
});

t.test('100 Continue is sent for Expect in any letter case', async (t) => {
  const front = await start(t);
  for (const expect of ['100-continue', '100-Continue']) {
    const head = `POST /api/v1/enroll HTTP/1.1\r\nHost: a\r\nExpect: ${expect}\r\n`;
    const { text } = await rawRequest(front.port, `${head}Content-Length: 2\r\n\r\n{}`);
    t.match(text, /^HTTP\/1\.1 100 Continue\r\n\r\nHTTP\/1\.1 415 /, expect);
  }
});
