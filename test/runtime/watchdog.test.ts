import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { Worker } from 'node:worker_threads';
import t, { type Test } from 'tap';
import { silentLog } from '#runtime/log/log.js';
import { Watchdog } from '#runtime/threads/watchdog.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../fixtures/match.js';
import { start } from '../fixtures/programs/child.js';

const PROGRAM = fileURLToPath(new URL('./fixtures/held-process.js', import.meta.url));
/** The fixture's processes end within three seconds; a busy machine may take longer. */
const ENDS_WITHIN_MS = 30_000;

async function run(t: Test, how: string): Promise<{ ended: unknown; output: string }> {
  const child = start(t, process.execPath, [PROGRAM, how], {
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: ENDS_WITHIN_MS,
  });
  const { out } = await child.ended();
  return { ended: child.status, output: out };
}

t.test('a process that blocks during shutdown is killed at its deadline', async (t) => {
  const beganMs = Date.now();
  const { ended, output } = await run(t, 'armed');
  t.ok(Date.now() - beganMs >= 1_000, 'not earlier, despite two requests');
  t.equal(ended, 'SIGKILL');
  matches(t, JSON.parse(output), {
    level: 'error',
    thread: 'watchdog',
    msg: 'Killing the process.',
    reason: 'Shutdown timed out.',
  });
});

t.test('a process with a blocked main thread is killed even without a shutdown', async (t) => {
  const { ended, output } = await run(t, 'silent');
  t.equal(ended, 'SIGKILL');
  matches(t, JSON.parse(output), { reason: 'The main thread is not responding.' });
});

t.test('a main thread that sends heartbeats is never killed', async (t) => {
  t.strictSame(await run(t, 'beating'), { ended: 4, output: '' });
});

t.test('an armed watchdog does not keep an idle process from exiting normally', async (t) => {
  t.strictSame(await run(t, 'idle'), { ended: 0, output: '' });
});

t.test('a watchdog thread that fails is logged and replaced', async (t) => {
  const alive = setInterval(() => undefined, 1_000);
  t.teardown(() => clearInterval(alive));
  const logged: string[] = [];
  const log = { ...silentLog, error: (_: object, message: string) => void logged.push(message) };
  const started = once(process, 'worker');
  new Watchdog(systemClock, 'silent', { beatPeriodMs: 50, missedBeatsMax: 10_000 }, log);
  const [first] = (await started) as [Worker];
  const replaced = once(process, 'worker');
  first.emit('error', new Error('EMFILE'));
  matches(t, logged, [/watchdog thread failed/]);
  t.not((await replaced)[0], first);
});
