/** How a server exits: repeated signals, and a hung HTTP thread. */
import { mkdtempSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { eventually, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';
import { startFaulty } from './fixtures/faulty-server.js';

/** For tests that do not wait for the grace period to end. */
const LONG_GRACE_MS = 30_000;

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

t.test('two signals at once, as when npm forwards Ctrl-C, count as one', async (t) => {
  const server = await startOccupied(t, 3_000);
  // A stopped process receives both when it resumes, however slow this one is. They must differ,
  // because the kernel merges pending signals of one kind.
  for (const name of ['SIGSTOP', 'SIGINT', 'SIGTERM', 'SIGCONT'] as const) server.signal(name);
  t.equal(await server.ended(), 0);
  t.match(server.output, /"msg":"Stopped\."/);
});

t.test('a second signal kills the process with SIGKILL, so there is no core dump', async (t) => {
  const server = await startOccupied(t, LONG_GRACE_MS);
  server.signal('SIGINT');
  await eventually(() => server.output.includes('"Shutting down."'), 20_000, 'the shutdown');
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
