import t from 'tap';
import { usageOf } from '#load/harness/process-usage.js';
import { PsReadings } from '#load/harness/ps-readings.js';
import { requirePrograms } from '../fixtures/installed.js';
import { throwsWith } from '../fixtures/match.js';
import { start } from '../fixtures/programs/child.js';

t.test('the system’s ps measures a process until it exits', async (t) => {
  if (!requirePrograms(t, 'ps')) return;
  const script = "console.log('ready'); setInterval(() => {}, 1000);";
  const child = start(t, process.execPath, ['-e', script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  await child.printed(/ready/);
  const source = new PsReadings();
  const { cpuMs, rssBytes } = usageOf(child.pid, source);
  const ofSystem = usageOf(child.pid).rssBytes;
  t.ok(rssBytes > ofSystem / 2 && rssBytes < ofSystem * 2, `${rssBytes} and ${ofSystem} bytes`);
  t.ok(Number.isNaN(cpuMs) || cpuMs > 0, `CPU time is measured or missing, never 0: ${cpuMs}`);
  await child.stop('SIGKILL');
  throwsWith(t, () => usageOf(child.pid, source), { code: 'ESRCH' });
});
