/**
 * Responses that are ready before the request body has arrived. Most clients send everything before
 * they read, so closing the connection during the upload would discard the response.
 */

import { connect } from 'node:net';
import t from 'tap';
import { IncomingBody, type WaitingResponse } from '#http/front/incoming-body.js';
import { MetricsListener } from '#http/metrics/exposition.js';
import { hasCompleteResponse } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CapturedLog,
  CREDENTIAL,
  freshSecret,
  startFront,
} from '../fixtures/http/http-front.js';
import { parseResponse } from '../fixtures/http/wire-response.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

const PIECES = 8;
/** Long enough for the server to consider the body stalled. */
const PAUSE_MS = 70;

/** Sends all of a body, piece by piece, and only then reads. */
function sendThenRead(port: number, head: string, piece: string, end: string): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1').pause();
    socket.setNoDelay(true);
    let text = '';
    let sent = 0;
    socket.on('data', (chunk) => {
      text += chunk.toString('latin1');
      if (hasCompleteResponse(text)) socket.destroy();
    });
    socket.on('error', (error) => {
      text = error.message;
    });
    socket.on('close', () => {
      clearInterval(timer);
      resolve(text);
    });
    socket.write(head);
    const timer = setInterval(() => {
      sent += 1;
      if (sent <= PIECES) socket.write(piece);
      if (sent === PIECES) socket.write(end);
      if (sent === PIECES) socket.resume();
    }, PAUSE_MS);
  });
}

t.test('a response reaches a client that sends its whole body before reading', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  const unknownToken = freshSecret('admin');
  const requests: [string, string, string][] = [
    ['404', 'POST /nowhere', ADMIN_TOKEN],
    ['405', 'PUT /healthz', ADMIN_TOKEN],
    ['401', 'POST /api/v1/decisions', unknownToken],
    ['413', 'POST /api/v1/enroll', ''],
    ['422', 'GET /api/v1/devices?limit=0', ADMIN_TOKEN],
    ['200', 'GET /api/v1/devices', ADMIN_TOKEN],
    ['200', 'POST /api/v1/auth/device', CREDENTIAL],
    ['401', 'POST /api/v1/auth/device', unknownToken],
  ];
  const piece = ' '.repeat(20_000);
  const length = `Content-Length: ${PIECES * piece.length}`;
  const chunk = `${piece.length.toString(16)}\r\n${piece}\r\n`;
  const responses = requests.flatMap(([status, line, token]) => {
    const head = `${line} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${token}\r\n`;
    const send = async (how: string, sent: string, end: string): Promise<void> => {
      const text = await sendThenRead(front.port, `${head}${how}\r\n\r\n`, sent, end);
      t.match(text, new RegExp(`^HTTP/1\\.1 ${status} `), `${line}, ${how}`);
      const parsed = parseResponse(Buffer.from(text, 'latin1'), 'GET');
      t.ok(parsed?.isComplete);
      t.doesNotThrow(() => JSON.parse(String(parsed?.body)));
    };
    return [
      send(length, piece, ''),
      send(`${length}\r\nConnection: close`, piece, ''),
      send('Transfer-Encoding: chunked', chunk, '0\r\n\r\n'),
    ];
  });
  await Promise.all(responses);
  t.equal(front.server.snapshot().inFlight, 0);
});

t.test('the metrics port also delivers its early errors', async (t) => {
  const listener = await MetricsListener.open(
    { host: '127.0.0.1', port: 0 },
    () => Promise.reject(new Error('nobody asks')),
    new CapturedLog(),
  );
  t.teardown(() => listener.close());
  const piece = ' '.repeat(20_000);
  const rest = `Host: a\r\nConnection: close\r\nContent-Length: ${PIECES * piece.length}\r\n\r\n`;
  for (const [status, path] of [
    [404, '/api'],
    [405, '/metrics'],
  ] as const) {
    const head = `POST ${path} HTTP/1.1\r\n${rest}`;
    t.match(await sendThenRead(listener.port, head, piece, ''), new RegExp(`^HTTP/1.1 ${status} `));
  }
});

t.test('Expect: 100-continue is honored in any letter case', async (t) => {
  const front = await startFront();
  t.teardown(() => front.close());
  for (const expect of ['100-continue', '100-Continue']) {
    for (const [status, line] of [
      [404, 'POST /nowhere'],
      [201, 'POST /api/v1/enrollment-tokens'],
      [200, 'GET /healthz'],
    ] as const) {
      const head =
        `${line} HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${ADMIN_TOKEN}\r\n` +
        'Content-Type: application/json\r\n';
      const more = `Expect: ${expect}\r\nContent-Length: 14\r\n\r\n`;
      const socket = connect(front.port, '127.0.0.1');
      t.teardown(() => socket.destroy());
      socket.write(head + more);
      let text = '';
      await new Promise<void>((resolve) => {
        socket.on('data', (chunk) => {
          if (text === '') socket.write('{"user":"ann"}');
          text += chunk.toString('latin1');
          if (text.includes('\r\n\r\nHTTP') && hasCompleteResponse(text)) resolve();
        });
      });
      t.match(text, new RegExp(`^HTTP/1\\.1 100 Continue\r\n\r\nHTTP/1\\.1 ${status} `), expect);
    }
  }
});

/** An incoming body whose data and clock the test controls. */
class Incoming {
  readonly clock = new SimulatedClock();
  readonly events: string[] = [];
  private readonly body = new IncomingBody(this.clock);

  constructor() {
    const note = (event: string) => () => {
      this.events.push(event);
      if (event === 'end' || event === 'cut') this.body.abort();
    };
    const [write, writeEarly, endEarly, cut] = ['usual', 'early', 'end', 'cut'].map(note);
    this.body.delay({ write, writeEarly, endEarly, cut } as WaitingResponse);
  }

  receive(bytes: number, isLast = false): void {
    this.body.receive(Buffer.alloc(bytes), isLast);
  }
}

t.test('a response waits up to two seconds for a flowing body, then drops the rest', async (t) => {
  const kept = new Incoming();
  kept.receive(1, true);
  await kept.clock.advance(0);
  t.strictSame(kept.events, ['usual'], 'the connection is kept');

  const silent = new Incoming();
  await silent.clock.advance(49);
  t.strictSame(silent.events, []);
  await silent.clock.advance(1);
  t.strictSame(silent.events, ['early'], 'no body: immediate response');
  await silent.clock.advance(9_999);
  t.equal(silent.events.length, 1);
  await silent.clock.advance(1);
  t.equal(silent.events.at(-1), 'cut');

  const endless = new Incoming();
  for (let ms = 0; ms < 1_990; ms += 10) {
    endless.receive(1_000_000);
    await endless.clock.advance(10);
  }
  t.strictSame(
    endless.events,
    [],
    'a large body delays the response until it ends, or for two seconds',
  );
  await endless.clock.advance(10);
  t.strictSame(endless.events, ['early']);
  endless.receive(64 * 1024 * 1024);
  await endless.clock.advance(1);
  t.equal(endless.events.length, 1);
  endless.receive(1);
  t.equal(endless.events.length, 1, 'no close inside a library callback');
  await endless.clock.advance(0);
  t.equal(endless.events.at(-1), 'cut');

  const late = new Incoming();
  await late.clock.advance(50);
  late.receive(5, true);
  await late.clock.advance(0);
  t.strictSame(late.events, ['early', 'end'], 'closed after the whole body');
});
