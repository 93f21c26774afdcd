/** Slow clients are disconnected in time, and do not delay other clients. */
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { call } from '../fixtures/http/http-client.js';
import {
  ADMIN_TOKEN,
  CREDENTIAL,
  EPOCH,
  type Front,
  startFront,
  until,
} from '../fixtures/http/http-front.js';

/** Documented as about 12 s (reverse-proxies.md). The library checks every 4 s. */
const CLOSED_WITHIN_MS = 20_000;
/** No slow client is closed sooner, so a request blocked by one would wait at least this long. */
const OPEN_FOR_MS = 5_000;
/** The maximum latency for other clients. A busy machine delays a few of thousands by a second. */
const SERVED_WITHIN_MS = 0.8 * OPEN_FOR_MS;
const MEDIAN_MAX_MS = 100;
const CLIENTS_OF_EACH = 20;
/** Makes the response larger than the kernel buffers of a client that does not read. */
const LIST_ENTRIES = 50_000;

/** A connection, and whether the server has closed it. */
class SlowClient {
  isClosed = false;
  text = '';
  readonly socket: Socket;
  private timer: NodeJS.Timeout | undefined;

  constructor(
    front: Front,
    readonly what: string,
  ) {
    this.socket = connect(front.port, '127.0.0.1');
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => {
      this.isClosed = true;
      clearInterval(this.timer);
    });
    this.socket.on('data', (chunk) => {
      this.text += chunk.toString('latin1');
    });
  }

  /** Sends `beginning` immediately, then one byte of `rest` each second. */
  drip(beginning: string, rest: string): this {
    this.socket.write(beginning);
    let at = 0;
    this.timer = setInterval(() => {
      this.socket.write(rest[at % rest.length] ?? '');
      at += 1;
    }, 1_000);
    return this;
  }

  /** Sends a request and never reads the response. */
  sendWithoutReading(request: string): this {
    this.socket.pause();
    this.socket.write(request);
    return this;
  }

  end(): void {
    clearInterval(this.timer);
    this.socket.destroy();
  }
}

async function start(t: Test): Promise<Front> {
  const entry = { kind: 'agent', reason: 'x'.repeat(200), by: 'root', atMs: 0 };
  const entries = Array.from({ length: LIST_ENTRIES }, (_, id) => ({ ...entry, id: `a${id}` }));
  const at = { epoch: EPOCH, version: LIST_ENTRIES, asOfMs: 0 };
  const front = await startFront({
    kills: ({ kind }) => ({ answer: kind === 'list' ? { ...at, entries } : at }),
  });
  t.teardown(() => front.close());
  return front;
}

t.test('clients that send or read slowly are closed, and others are served', async (t) => {
  const front = await start(t);
  const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n`;
  const admin = `Authorization: Bearer ${ADMIN_TOKEN}\r\n`;
  const post =
    `POST /api/v1/enrollment-tokens HTTP/1.1\r\nHost: a\r\n${admin}` +
    'Content-Type: application/json\r\n';
  const nonReading = new SlowClient(front, 'reading').sendWithoutReading(
    `${get('/api/v1/kill-list')}${admin}\r\n`,
  );
  t.teardown(() => nonReading.end());
  // Serializing the list blocks this thread, so it must finish before latencies are measured.
  await until(() => front.kills.last('list') !== undefined, CLOSED_WITHIN_MS);
  await call(front.url, 'GET', '/healthz');
  t.equal(front.server.snapshot().inFlight, 1, 'an unread response blocks no other');
  const clients = Array.from({ length: CLIENTS_OF_EACH }, () => [
    new SlowClient(front, 'a header').drip(get('/api/v1/auth/device'), 'X-Slow: aaaaaaaaaaaaaaaa'),
    new SlowClient(front, 'a request line').drip('G', 'ET /aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa'),
    new SlowClient(front, 'a body').drip(`${post}Content-Length: 60000\r\n\r\n{`, ' '),
    new SlowClient(front, 'chunks').drip(`${post}Transfer-Encoding: chunked\r\n\r\n`, '1\r\n \r\n'),
    new SlowClient(front, 'nothing').drip('', ''),
  ]).flat();
  t.teardown(() => {
    for (const client of clients) client.end();
  });
  const startMs = performance.now();
  const waitedMs: number[] = [];
  const isPastDeadline = (): boolean => performance.now() - startMs > CLOSED_WITHIN_MS;
  const openOnes = (): SlowClient[] => clients.filter(({ isClosed }) => !isClosed);
  while (openOnes().length > 0 && !isPastDeadline()) {
    const sentMs = performance.now();
    const response = await call(front.url, 'GET', '/api/v1/auth/device', { bearer: CREDENTIAL });
    waitedMs.push(performance.now() - sentMs);
    if (response.status !== 200) t.fail(`another client got ${response.status}`);
    await pause(50);
  }
  const tookMs = Math.round(performance.now() - startMs);
  t.strictSame(
    [...new Set(openOnes().map(({ what }) => what))],
    [],
    `all closed after ${tookMs} ms`,
  );
  waitedMs.sort((a, b) => a - b);
  const medianMs = waitedMs[waitedMs.length >> 1] ?? 0;
  const slowestMs = waitedMs.at(-1) ?? 0;
  const message = `${waitedMs.length} served, the slowest in ${slowestMs.toFixed()} ms`;
  t.ok(slowestMs < SERVED_WITHIN_MS, message);
  t.ok(medianMs < MEDIAN_MAX_MS, `median ${medianMs.toFixed(1)} ms`);
  t.ok(tookMs > OPEN_FOR_MS, 'slow clients get a grace period');
  t.equal(front.actor.last('mintToken'), undefined);
  await until(() => front.server.snapshot().inFlight === 0, CLOSED_WITHIN_MS);
  t.equal(nonReading.text, '', 'a non-reading client is closed');
});
