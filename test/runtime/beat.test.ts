import t from 'tap';
import { Beat } from '#runtime/time/beat.js';
import { delay } from '#runtime/time/clock.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

t.test('work that is due together starts in one step, whenever it was added', async (t) => {
  const clock = new SimulatedClock();
  const beat = new Beat(clock);
  const steps: string[] = [];
  const step: string[] = [];
  const work = (name: string) => async () => {
    if (step.push(name) === 1) queueMicrotask(() => steps.push(step.splice(0).sort().join()));
  };
  beat.repeat(200, work('fast'));
  clock.schedule(() => beat.repeat(400, work('slow')), 70);
  await clock.runUntil(() => false, 900);
  t.strictSame(steps, ['fast', 'fast,slow', 'fast', 'fast,slow']);
});

t.test('slow work never overlaps itself, delays no other, and can be canceled', async (t) => {
  const clock = new SimulatedClock();
  const originMs = clock.monotonicMs();
  const beat = new Beat(clock);
  const starts = { slow: [] as number[], fast: [] as number[] };
  const timers = (['slow', 'fast'] as const).map((name) =>
    beat.repeat(100, () => {
      starts[name].push(clock.monotonicMs() - originMs);
      return delay(clock, name === 'slow' ? 250 : 1);
    }),
  );
  for (const timer of timers) clock.schedule(() => timer.cancel(), 450);
  await clock.runUntil(() => false, 1_000);
  t.strictSame(starts, { slow: [100, 400], fast: [100, 200, 300, 400] });
});
