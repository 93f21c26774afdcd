/** The journal of running calls, as the next process reads it after a crash. */
import { appendFileSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RunningCalls, takeRunningCalls } from '#client/usage/running-calls.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';

function setUp(t: Test) {
  const directory = t.testdir();
  const timers: (() => void)[] = [];
  const schedule = (callback: () => void) => {
    timers.push(callback);
    return { cancel: () => undefined };
  };
  const clock = { ...systemClock, schedule };
  const journal = new RunningCalls({ directory: () => directory, clock, random: systemRandom });
  const start = (requestId: string) => {
    const source = {
      microusd: 1,
      snapshot: () => {
        const { microusd } = source;
        return {
          call: { requestId, at: '', kind: 'model', outcome: '', microusd },
          usage: [],
        } as const;
      },
    };
    journal.add(source);
    return source;
  };
  const path = () => join(directory, readdirSync(directory)[0]!);
  const orphans = () => takeRunningCalls(path()).map(({ call }) => [call.requestId, call.microusd]);
  return { directory, journal, start, path, orphans, runTimer: () => timers.shift()!() };
}

t.test('a call that ends quickly writes nothing', async (t) => {
  const { directory, journal, start, runTimer } = setUp(t);
  const call = start('a');
  journal.update(call);
  journal.end(call);
  runTimer();
  t.strictSame(readdirSync(directory), []);
});

t.test('only unfinished calls remain, with their last whole snapshot, and only once', async (t) => {
  const { directory, journal, start, path, orphans, runTimer } = setUp(t);
  const ended = start('a');
  const running = start('b');
  runTimer();
  journal.end(ended);
  running.microusd = 7;
  journal.update(running);
  appendFileSync(path(), '\n{"id":2,"call":{"requ');
  t.strictSame(orphans(), [['b', 7]]);
  t.strictSame(readdirSync(directory), []);
});

t.test('the file stays small, and is deleted when no call is left', async (t) => {
  const { directory, journal, start, path, orphans, runTimer } = setUp(t);
  const call = start('a'.repeat(1_000));
  runTimer();
  for (; call.microusd < 5_000; call.microusd += 1) journal.update(call);
  t.ok(statSync(path()).size < 1_100_000);
  t.equal(orphans()[0]?.[1], 4_999);
  journal.end(call);
  journal.close();
  t.strictSame(readdirSync(directory), []);
});

t.test('after a failed write, the calls that still run are saved again', async (t) => {
  const { directory, journal, start, orphans, runTimer } = setUp(t);
  const ended = start('a');
  start('b');
  runTimer();
  rmSync(directory, { recursive: true });
  journal.end(ended);
  mkdirSync(directory);
  runTimer();
  t.strictSame(orphans(), [['b', 1]]);
});
