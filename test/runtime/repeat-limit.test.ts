/** Repeated warnings and errors are rate-limited, and their number is still reported. */
import t from 'tap';
import type { LogFields } from '#runtime/log/log.js';
import { RepeatLimit } from '#runtime/log/repeat-limit.js';
import { matches } from '../fixtures/match.js';
import { mustRunSync } from '../fixtures/programs/child.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

t.test('each minute logs five identical lines, fifty similar ones, then a count', async (t) => {
  const clock = new SimulatedClock();
  const lines: LogFields[] = [];
  const limit = new RepeatLimit(clock, (fields, message) => lines.push({ ...fields, message }));
  for (let n = 0; n < 100; n += 1)
    limit.write({ error: 'ENOSPC', n, requestId: `r${n}` }, 'Failed.');
  limit.write({ error: 'EIO' }, 'Failed.');
  t.strictSame(
    lines.splice(0).map(({ error }) => error),
    [...Array(5).fill('ENOSPC'), 'EIO'],
  );
  for (let n = 0; n < 100; n += 1) limit.write({ device: `d${n}` }, 'Another.');
  t.equal(lines.splice(0).length, 50);
  await clock.advance(60_000);
  matches(t, lines.splice(0), [
    { message: 'Failed.', n: 99, suppressed: 95 },
    { message: 'Another.', suppressed: 50 },
  ]);
  limit.write({ error: 'ENOSPC' }, 'Failed.');
  await clock.advance(60_000);
  t.strictSame(lines, [{ error: 'ENOSPC', message: 'Failed.' }]);
});

t.test('the logger limits warnings and errors, and reports the count at exit', async (t) => {
  const program = `
    import { openLog } from '${new URL('../../src/runtime/log/pino-log.js', import.meta.url)}';
    const log = openLog('main', 'info');
    for (const level of ['info', 'warn', 'error'])
      for (let n = 0; n < 20; n++) log[level]({}, 'Again.');`;
  const output = mustRunSync(process.execPath, ['--input-type=module', '--eval', program]);
  const lines = output
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  t.strictSame(
    ['info', 'warn', 'error'].map((name) => lines.filter(({ level }) => level === name).length),
    [20, 6, 6],
  );
  matches(t, lines.slice(-2), [{ suppressed: 15 }, { suppressed: 15 }]);
});
