/** The contract of the HTTP interface over time, with the shipped timeouts, for each front end. */
import { setTimeout as pause } from 'node:timers/promises';
import t from 'tap';
import { UNVERIFIED_BYTES_MAX } from '#http/front/body-collector.js';
import { until } from '../../fixtures/http/http-front.js';
import { headOf, type WireClient } from '../../fixtures/http/wire-client.js';
import { startProbe } from './fixtures/probe-client.js';
import { bytesOf, H2C_OFFER } from './fixtures/probe-server.js';

/** Longer than any connection may stay idle. */
const TIMEOUT_PASSED_MS = 13_000;
/** Documented as about 12 s. The native library checks every 4 s. */
const CLOSED_WITHIN_MS = 20_000;
/** More than the kernel buffers on loopback. */
const HUGE = 24 * 1024 * 1024;

t.test('requests that arrive during a stall of the thread are answered', async (t) => {
  const { connect } = await startProbe(t);
  const clients = await Promise.all(Array.from({ length: 20 }, connect));
  for (const client of clients) await client.write(headOf('GET /bytes')).next();
  for (const client of clients) client.write(headOf('GET /bytes?later=10&size=5'));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, TIMEOUT_PASSED_MS);
  for (const client of clients) t.equal((await client.next())?.status, 200);
});

t.test('no connection outlives its timeouts, and none that makes progress is cut', async (t) => {
  const { probe, connect } = await startProbe(t);
  const timers: NodeJS.Timeout[] = [];
  t.teardown(() => timers.forEach(clearInterval));
  const every = (ms: number, action: () => void) => timers.push(setInterval(action, ms));
  const stuck = async (beginning: string, drip = ''): Promise<void> => {
    const client = await connect();
    client.socket.pause();
    client.write(beginning);
    every(1_000, () => client.write(drip));
  };
  await stuck('');
  await stuck(headOf('GET /bytes'));
  await stuck(headOf('GET /bytes'), '\r\n');
  await stuck(headOf('GET /bytes', ...H2C_OFFER));
  await stuck('GET /bytes HTTP/1.1\r\nX-Slow: ', 'a');
  await stuck(headOf('POST /echo', 'Content-Length: 1000'), 'a');
  await stuck(headOf('POST /echo', 'Content-Length: 1000', ...H2C_OFFER), 'a');
  await stuck(headOf('POST /bytes', 'Content-Length: 1000'), 'a');
  await stuck(headOf('POST /stream', 'Content-Length: 1000'), 'a');
  await stuck(headOf('POST /stream', 'Content-Length: 1'), 'a');
  await stuck(headOf(`GET /bytes?size=${HUGE}`));
  await stuck(headOf(`GET /bytes?size=${HUGE}`, ...H2C_OFFER));
  await stuck(headOf(`GET /stream?size=${HUGE}`));
  await stuck(headOf('GET /bytes?size=4000').repeat(60), headOf('GET /bytes?size=4000000'));
  await stuck('not HTTP\r\n\r\n', 'a');
  (await connect()).write(headOf('GET /never')).socket.end();

  const waiting = (await connect()).write(headOf(`GET /bytes?later=${TIMEOUT_PASSED_MS}`));
  // One upload is complete when its caller is verified, and the other is not.
  const uploaders = await Promise.all(
    [UNVERIFIED_BYTES_MAX + 1, HUGE].map(async (size) =>
      (await connect())
        .write(headOf(`POST /upload?later=${TIMEOUT_PASSED_MS}`, `Content-Length: ${size}`))
        .write(bytesOf(size)),
    ),
  );
  await until(() => probe.uploads.length === uploaders.length);
  for (const verify of probe.uploads) verify(true);
  let isSlow = true;
  const readers = await Promise.all(
    ['/bytes', '/stream'].map(async (path): Promise<WireClient> => {
      const reader = (await connect()).write(headOf(`GET ${path}?size=${HUGE}`));
      reader.socket.on('data', () => isSlow && reader.socket.pause());
      every(60, () => reader.socket.resume());
      return reader;
    }),
  );
  await pause(TIMEOUT_PASSED_MS);
  isSlow = false;
  t.equal((await waiting.next())?.status, 200, 'a handler may take its time');
  for (const client of uploaders) t.equal((await client.next())?.status, 200, 'also after a pause');
  for (const reader of readers) t.ok((await reader.next())?.body.equals(bytesOf(HUGE)));
  for (const client of [waiting, ...uploaders, ...readers]) client.destroy();

  const isEmpty = (): boolean => probe.metrics.connections === 0;
  await until(isEmpty, CLOSED_WITHIN_MS - TIMEOUT_PASSED_MS).catch(() => undefined);
  t.strictSame([probe.metrics.connections, probe.metrics.inFlight, probe.faults], [0, 0, []]);
});
