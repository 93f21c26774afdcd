/** Clock skew is reported once, and again when it has been corrected. */
import t from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { ClockWatch } from '#startup/clock-watch.js';
import { CapturedLog } from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

t.test('a clock that differs from the database’s is in the log and in the metrics', async (t) => {
  const log = new CapturedLog();
  let nowMs = 1_000_000;
  const watch = new ClockWatch({ ...systemClock, wallMs: () => nowMs }, log);
  const compare = (storeMs: number): number => {
    watch.compare(nowMs - 300, storeMs);
    return watch.aheadMs;
  };
  t.equal(compare(nowMs - 100), 0, 'within the round trip');
  t.equal(compare(nowMs - 1_300), 1_000);
  t.equal(compare(nowMs + 1_000), -1_000);
  t.strictSame(log.lines, []);
  nowMs += 3_600_000;
  for (let looks = 0; looks < 3; looks += 1) t.equal(compare(nowMs - 3_600_300), 3_600_000);
  const logged = () => log.lines.filter(({ level }) => level !== 'debug');
  matches(t, logged(), [{ level: 'warn', aheadSeconds: 3_600 }]);
  nowMs -= 3_600_000;
  t.equal(compare(nowMs), 0);
  matches(t, logged(), [{ level: 'warn' }, { level: 'info', failures: 3 }]);
});
