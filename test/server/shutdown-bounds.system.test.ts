/** How a server exits: its last log lines, repeated signals, and a hung HTTP thread. */
import { mkdtempSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { eventually, HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { startFaulty } from './fixtures/faulty-server.js';

/** For tests that do not wait for the grace period to end. */
const LONG_GRACE_MS = 30_000;

t.test('buffered log lines are flushed on shutdown, including the last ones', async (t) => {
  const { server } = await startFaulty(t, LONG_GRACE_MS);
  server.pauseOutput();
  for (let round = 0; round < 100; round += 1) {
    const calls = Array.from({ length: 16 }, () => server.call('GET', '/api/v1/devices'));
    await Promise.all(calls);
  }
  server.resumeOutput();
  t.equal(await server.stop(), 0);
  const lines = server.output.split('\n').filter((line) => line !== '');
  const parsed = lines.map((line) => JSON.parse(line) as { status?: number; msg: string });
  t.equal(parsed.filter(({ status }) => status === 401).length, 1_600, 'all lines are intact');
  t.equal(parsed.at(-1)?.msg, 'Stopped.');
});

/** A server with a request that never ends, so that stopping takes the whole grace period. */
async function startOccupied(t: Test, graceMs: number): Promise<HaloServer> {
  const storage = ['--data-dir', mkdtempSync(join(tmpdir(), 'halo-data-'))];
  const server = HaloServer.spawn(newInstallation(), storage, ['--shutdown-grace', `${graceMs}ms`]);
  t.teardown(() => server.stop('SIGKILL'));
  await server.ready();
  const socket = connect(Number(new URL(server.url).port), '127.0.0.1');
  socket.on('error', () => undefined);
  t.teardown(() => socket.destroy());
  const headers = 'host: halo\r\ncontent-type: application/json\r\ncontent-length: 100';
  const head = `POST /api/v1/enroll HTTP/1.1\r\n${headers}\r\n\r\n{`;
  await new Promise<void>((resolve) => socket.write(head, () => resolve()));
  // A response on another connection shows that the first request has arrived.
  t.equal((await server.call('GET', '/healthz')).status, 200);
  return server;
}

/** Sends SIGINT and waits until the server has handled it. */
async function interrupt(server: HaloServer): Promise<void> {
  server.signal('SIGINT');
  await eventually(() => server.output.includes('"Shutting down."'), 20_000, 'the shutdown');
}

t.test('a signal that arrives twice, as npm forwards Ctrl-C, counts once', async (t) => {
  const server = await startOccupied(t, 3_000);
  await interrupt(server);
  server.signal('SIGINT');
  t.equal(await server.ended(), 0);
  t.match(server.output, /"msg":"Stopped\."/);
});

t.test('a second signal kills the process with SIGKILL, so there is no core dump', async (t) => {
  const server = await startOccupied(t, LONG_GRACE_MS);
  await interrupt(server);
  await delay(1_200);
  server.signal('SIGINT');
  await server.ended();
  t.equal(await server.stop(), 'SIGKILL');
  t.match(server.output, /Received a second signal/);
});

t.test('a server with a hung HTTP thread exits so that it can be restarted', async (t) => {
  const { server, order } = await startFaulty(t, 1_000);
  await order('front-0-hang');
  await server.ended();
  t.match(server.output, /The thread front-0 is not responding/);
});
