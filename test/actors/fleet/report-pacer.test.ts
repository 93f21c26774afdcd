/** Reports are grouped under load, and a single report is not delayed. */
import t from 'tap';
import { GROUP_PERIOD_MS, ReportPacer } from '#actors/fleet/report-pacer.js';
import { SimulatedClock } from '../../simulation/simulated-clock.js';

t.test('steady reports are released once per period, and a single one immediately', async (t) => {
  const clock = new SimulatedClock();
  const pacer = new ReportPacer(clock);
  const startMs = clock.monotonicMs();
  const periods: number[] = [];
  const report = async (thenMs: number): Promise<void> => {
    void pacer.wait().then(() => periods.push((clock.monotonicMs() - startMs) / GROUP_PERIOD_MS));
    await Promise.resolve();
    await clock.advance(thenMs);
  };
  for (let count = 0; count < 5; count += 1) await report(0.4 * GROUP_PERIOD_MS);
  await clock.advance(8 * GROUP_PERIOD_MS);
  await report(GROUP_PERIOD_MS);
  t.strictSame(periods, [0, 1, 1, 2, 2, 10]);
});
