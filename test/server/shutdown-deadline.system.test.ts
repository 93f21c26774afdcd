/**
 * A blocked log or a hanging thread must not delay a shutdown. Runs alone: the server exits only
 * one second before its watchdog would kill it.
 */
import t from 'tap';
import { startFaulty } from './fixtures/faulty-server.js';

const GRACE_MS = 1_000;
/** The watchdog fires four seconds after the grace period; the exit itself gets one more. */
const ENDS_WITHIN_MS = GRACE_MS + 4_000 + 1_000;

async function timed<Value>(work: Promise<Value>): Promise<{ value: Value; tookMs: number }> {
  const beganMs = Date.now();
  const value = await work;
  return { value, tookMs: Date.now() - beganMs };
}

t.test('a log that is not read blocks neither responses nor the shutdown', async (t) => {
  const { server } = await startFaulty(t, GRACE_MS);
  server.pauseOutput();
  // Each request logs a line; together they exceed the pipe's buffer several times.
  for (let round = 0; round < 100; round += 1) {
    const calls = Array.from({ length: 16 }, () => server.call('GET', '/api/v1/devices'));
    for (const { status } of await Promise.all(calls)) if (status !== 401) t.equal(status, 401);
  }
  t.equal((await server.call('GET', '/healthz')).status, 200);
  t.match(await (await fetch(`${server.metricsUrl}/metrics`)).text(), /halo_log_dropped_lines/);
  const { value, tookMs } = await timed(server.stop());
  t.equal(value, 0);
  t.ok(tookMs < ENDS_WITHIN_MS, `ended after ${tookMs} ms`);
});

// An HTTP thread holds native handles, so a normal exit would abort the process with a core dump.
for (const [thread, how] of [
  ['front-0', 'SIGKILL'],
  ['actors-0', 0],
] as const) {
  t.test(`a shutdown ends within its bound although ${thread} hangs`, async (t) => {
    const { server, order } = await startFaulty(t, GRACE_MS);
    await order(`${thread}-hang`);
    const { value, tookMs } = await timed(server.stop());
    t.equal(value, how);
    t.ok(tookMs < ENDS_WITHIN_MS, `ended after ${tookMs} ms`);
    t.match(server.output, /"msg":"Stopped\."/, 'the other threads stopped normally');
  });
}
