/**
 * A blocked log, a hanging thread or a blocked startup must not delay a shutdown. This depends on
 * real time: the server exits only one second before its watchdog would kill it, and waits only
 * half a second for the reader of its log.
 */
import t from 'tap';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, READY_WITHIN_MS } from '../../fixtures/programs/halo-server.js';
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

t.test('buffered log lines are flushed on shutdown, including the last ones', async (t) => {
  const { server } = await startFaulty(t, 30_000);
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

t.test('a server that is stopped during startup exits with code 0', async (t) => {
  const halo = await startHaloCluster(0);
  t.teardown(() => halo.stop());
  const empty = await halo.cluster.emptyDatabase();
  // Holding the migration lock makes startup slow.
  const { default: pg } = await import('pg');
  const other = new pg.Client({ connectionString: empty.ownerUrl });
  await other.connect();
  t.teardown(() => other.end());
  await other.query('BEGIN; SELECT pg_advisory_xact_lock(7521983763894560626)');
  const extra = ['--auto-migrate', '--shutdown-grace', '1s'];
  const server = HaloServer.spawn(halo.installation, halo.storage(empty.ownerUrl), extra);
  t.teardown(() => server.stop('SIGKILL'));
  await eventually(async () => {
    const waiting = await empty.sql(
      "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND NOT granted",
    );
    return waiting.length > 0;
  }, READY_WITHIN_MS);
  server.signal('SIGTERM');
  t.equal(await server.ended(), 0);
});
