/** Which requests may have waited through a stall, on a clock that the test moves. */
import t from 'tap';
import { BACKLOG_MS_MAX, STALL_MS, StallWatch } from '#http/front/stall-watch.js';

const TICK_MS = 500;

function thread() {
  const time = { monotonicMs: 0, wallMs: 0, idleMs: 0 };
  let tick = (): void => undefined;
  const watch = new StallWatch({
    monotonicMs: () => time.monotonicMs,
    wallMs: () => time.wallMs,
    idleMs: () => time.idleMs,
    afterTurn: () => undefined,
    schedule: (callback) => {
      tick = callback;
      return { cancel: () => undefined };
    },
  });
  watch.start();
  const pass = (ms: number, idleMs = 0): void => {
    time.monotonicMs += ms;
    time.wallMs += ms;
    time.idleMs += idleMs;
  };
  const run = (ms: number, idleMs = 0): void => {
    pass(ms, idleMs);
    tick();
  };
  return { watch, time, pass, run, isNewLate: () => watch.mayHaveWaited(time.monotonicMs) };
}

t.test('a slow request is not late while its thread runs, however busy', async (t) => {
  const { watch, run } = thread();
  for (let round = 0; round < 100; round += 1) run(STALL_MS - 1);
  t.notOk(watch.mayHaveWaited(0));
});

t.test('after a stall, requests are late until the thread has been idle', async (t) => {
  const { watch, time, pass, run, isNewLate } = thread();
  // A process that is stopped while it waits for events counts that time as idle.
  pass(STALL_MS, STALL_MS);
  t.ok(isNewLate(), 'before the overdue timer fires');
  run(0);
  t.ok(isNewLate(), 'after it');
  run(TICK_MS);
  t.ok(isNewLate(), 'while the backlog keeps the thread busy');
  const readInBacklogMs = time.monotonicMs;
  run(TICK_MS, 1);
  t.notOk(isNewLate());
  t.ok(watch.mayHaveWaited(readInBacklogMs), 'a request of the backlog stays late');
  t.ok(watch.mayHaveWaited(0), 'so does one from before the stall');
});

t.test('a thread that is never idle accepts grants again', async (t) => {
  const { run, isNewLate } = thread();
  run(STALL_MS);
  for (let ms = TICK_MS; ms < BACKLOG_MS_MAX; ms += TICK_MS) run(TICK_MS);
  t.ok(isNewLate());
  run(TICK_MS);
  t.notOk(isNewLate());
});

t.test('a suspended machine has stalled, although its monotonic clock stood still', async (t) => {
  const { time, isNewLate } = thread();
  time.wallMs -= 60_000;
  t.notOk(isNewLate(), 'a clock that is set back is no stall');
  time.wallMs += 120_000;
  t.ok(isNewLate());
});
