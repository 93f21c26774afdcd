/** Readiness during a long start, and when storage hangs. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { ReadinessWatch } from '#startup/readiness.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { until } from '../fixtures/replicas/toy-actor.js';

keepAlive(t);

t.test('a write check that hangs makes the replica unready until it completes', async (t) => {
  const state = { skippedMs: 0, isHung: false, reasons: ['none yet'] as readonly string[] };
  const hanging: (() => void)[] = [];
  const probe = async () => {
    if (state.isHung) await new Promise<void>((resolve) => hanging.push(resolve));
  };
  const onCheck = async ({ reasons }: { reasons: readonly string[] }) => {
    state.reasons = reasons;
  };
  const watch = new ReadinessWatch(
    { probe, onCheck, problems: async () => [], log: silentLog, url: '' },
    { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + state.skippedMs },
  );
  watch.start();
  t.teardown(() => watch.stop());
  await until(() => state.reasons.length === 0);
  state.isHung = true;
  await until(() => hanging.length > 0);
  state.skippedMs += 10_001;
  await until(() => state.reasons.length > 0);
  t.strictSame(
    [state.reasons, hanging.length],
    [['storage is not writable: no response for 10 s'], 1],
  );
  state.isHung = false;
  hanging[0]!();
  await until(() => state.reasons.length === 0);
});

t.test('a long start is checked less and less often', async (t) => {
  const state = { nowMs: 0, probes: 0, checks: 0 };
  const timers: { atMs: number; run: () => void }[] = [];
  const clock = {
    ...systemClock,
    monotonicMs: () => state.nowMs,
    schedule: (run: () => void, afterMs: number) => {
      timers.push({ atMs: state.nowMs + afterMs, run });
      return { cancel: () => undefined };
    },
  };
  const probe = async () => {
    state.probes += 1;
  };
  const onCheck = async () => {
    state.checks += 1;
  };
  const problems = async () => ['no policy is loaded'];
  new ReadinessWatch({ probe, onCheck, problems, log: silentLog, url: '' }, clock).start();
  while (state.nowMs < 60_000) {
    await setImmediate();
    const next = timers.sort((one, other) => one.atMs - other.atMs).shift()!;
    state.nowMs = next.atMs;
    next.run();
  }
  t.ok(state.probes <= 121, `${state.probes} writes to storage`);
  t.ok(state.checks > 120 && state.checks <= 3 * 120, `${state.checks} checks`);
});
