import t, { type Test } from 'tap';
import { parseMachineCpuMs, parseStat, parseStatusBytes } from '#load/harness/proc-readings.js';
import {
  endedChildrenCpuMs,
  machineCpuMs,
  treeCpuMs,
  usageOf,
} from '#load/harness/process-usage.js';
import { throwsWith } from '../fixtures/match.js';
import { type Child, start } from '../fixtures/programs/child.js';

/** Spawns a process that burns `cpuMs` of CPU time, reports that, and waits to be killed. */
function spinner(t: Test, cpuMs: number, command = process.execPath): Child {
  const script = `
    while (process.cpuUsage().user + process.cpuUsage().system < ${cpuMs * 1000});
    console.log('done');
    setInterval(() => {}, 1000);
  `;
  return start(t, command, ['-e', script], { stdio: ['ignore', 'pipe', 'inherit'] });
}

t.test('CPU time is read past a command name with spaces and parentheses', async (t) => {
  const text = '42 (a) b (c)) S 7 42 42 0 -1 4194304 1 2 3 4 150 50 20 5 20 0 11 0 12345 1 1\n';
  t.strictSame(parseStat(text), { parent: 7, cpuMs: 2000, childrenCpuMs: 250 });
});

t.test('memory is read in bytes, and is NaN where a line is missing', async (t) => {
  const text = 'Name:\tnode\nVmHWM:\t    2048 kB\nVmRSS:\t    1024 kB\n';
  t.equal(parseStatusBytes(text, 'VmRSS'), 1024 * 1024);
  t.equal(parseStatusBytes(text, 'VmHWM'), 2048 * 1024);
  t.ok(Number.isNaN(parseStatusBytes(text, 'VmSwap')));
});

t.test('machine CPU time excludes idle, iowait and steal time', async (t) => {
  t.equal(parseMachineCpuMs('cpu  100 20 30 9999 888 4 6 777 50 5\ncpu0 1 2\n'), 1600);
  const before = machineCpuMs();
  const child = spinner(t, 100);
  await child.printed(/./s);
  t.ok(machineCpuMs() >= before + 80, 'it counts every process');
});

t.test('a process that used 300 ms of CPU time is measured accurately', async (t) => {
  const child = spinner(t, 300);
  await child.printed(/./s);
  const { cpuMs, rssBytes, rssPeakBytes } = usageOf(child.pid);
  t.ok(cpuMs >= 280 && cpuMs < 600, `measured ${cpuMs} ms`);
  t.ok(rssBytes > 10e6 && rssPeakBytes >= rssBytes, `RSS ${rssBytes}, peak ${rssPeakBytes}`);
  t.ok(treeCpuMs(process.pid) >= usageOf(process.pid).cpuMs + 280, 'its parent counts it');
  await child.stop('SIGKILL');
  t.ok(endedChildrenCpuMs() >= 280, 'also after the child exits');
});

t.test('measuring an exited process throws', async (t) => {
  const child = spinner(t, 0);
  await child.printed(/./s);
  await child.stop('SIGKILL');
  throwsWith(t, () => usageOf(child.pid), { code: 'ENOENT' });
});
