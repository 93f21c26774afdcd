/** The unit `m` is rejected where it could mean months, and means minutes elsewhere. */
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { formatDuration, parseDurationMs } from '#command-line/options/option-values.js';
import { DAY_MS, MINUTE_MS } from '#runtime/time/units.js';
import { matches } from '#test/fixtures/match.js';
import { runInProcess } from '#test/fixtures/programs/run-in-process.js';

const upTo = (days: number) => ({ minMs: 0, maxMs: days * DAY_MS });

t.test('the range of an option decides which numbers can be months', async (t) => {
  for (const [days, rejected, accepted] of [
    [7, [], [0, 1, 6, 12]],
    [30, [1], [0, 2, 6, 12]],
    [270, [1, 5, 9, 12, 18, 24, 36], [10, 15, 30]],
    [366, [1, 6, 10, 12, 18, 24, 36], [0, 15, 30, 90]],
    [36_500, [1, 15, 84, 1_216], [1_217]],
  ] as const) {
    const parse = (text: string): number => parseDurationMs('--x', text, upTo(days));
    for (const amount of accepted) t.equal(parse(`${amount}m`), amount * MINUTE_MS);
    for (const amount of rejected) {
      t.throws(() => parse(`${amount}m`), /can mean minutes or months/, `${amount}m of ${days}d`);
      t.equal(parse(`${amount}min`), amount * MINUTE_MS);
      t.equal(parse(formatDuration(amount * MINUTE_MS)), amount * MINUTE_MS);
    }
  }
});

t.test('the error has spellings that the option accepts', async (t) => {
  const parse = (text: string) => () => parseDurationMs('--x', text, upTo(366));
  t.throws(parse('6m'), /^--x: 6m can mean .* Write 6min for minutes, or 180d for months$/);
  t.throws(parse('12m'), /or 365d for months$/);
  t.throws(parse('24m'), /or at most 366d for months$/);
  t.equal(parse('6ms')(), 6);
});

t.test('commands reject a possible month before they call a server', async (t) => {
  for (const command of [
    'budget limit spend ann 0 --reason leave --until 1m',
    'key create ann --name report --ttl 6m',
    'kill user ann --reason leave --expires-in 3m',
    'exception grant prod --user ann --reason migration --for 1m',
    'calls --since 3m',
  ]) {
    const args = [...command.split(' '), '--url', 'http://127.0.0.1:1'];
    matches(t, await runInProcess(runHalo, args), { exitCode: 2, err: /Write \dmin for minutes/ });
  }
});
