/** Readiness when storage neither succeeds nor fails, as with a disk that hangs. */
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
