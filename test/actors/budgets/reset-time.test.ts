/** The reset time of a full budget is when a call fits again. */
import t from 'tap';
import { budgetsFile } from '#actors/budgets/settings.js';
import { UsageRow } from '#actors/budgets/state.js';
import { YamlReader } from '#runtime/yaml/yaml-reader.js';

const MINUTE_MS = 60_000;
const START_MS = Date.parse('2027-01-15T10:00:00Z');
const NOW_MS = START_MS + 50 * MINUTE_MS;
const text = 'budgets: [{name: b, unit: tokens, period: 1h, limit: 100}]';
const budget = budgetsFile.read(new YamlReader({ name: 'budgets.yaml', text }, []), {})!.get('b')!;

/** Usage at minutes 0, 20 and 40, which expires at minutes 62, 82 and 102. */
function usage(amounts: readonly number[], raise?: { limit: number; untilMs: number }) {
  const row = new UsageRow('ann', undefined, NOW_MS);
  if (raise) row.setOverride({ ...raise, reason: 'r', by: 'root', atMs: NOW_MS }, budget);
  const use = row.of(budget);
  for (const [at, amount] of amounts.entries()) use.add(amount, START_MS + at * 20 * MINUTE_MS);
  return use;
}

const minuteOf = ({ resetAtMs }: { resetAtMs: number | null }): number =>
  (Number(resetAtMs) - START_MS) / MINUTE_MS;

t.test('a rolling budget resets when enough usage has expired', async (t) => {
  t.equal(minuteOf(usage([1, 9, 20]).status()), 62, 'not full: the oldest usage');
  t.equal(minuteOf(usage([1, 60, 50]).status()), 82, 'overdrawn');
  const full = usage([1, 39, 60]);
  t.strictSame(
    [1, 2, 40, 41].map((amount) => minuteOf(full.status(amount))),
    [62, 82, 82, 102],
  );
  t.equal(minuteOf(full.statusFor({}, 41)), 102, 'a hold needs its whole amount');
  t.equal(minuteOf(full.statusFor({ metered: 'start' }, 41)), 62, 'a metered one, any capacity');
});

t.test('a raise that ends before the reset does not count', async (t) => {
  const until = (minute: number) => ({ limit: 200, untilMs: START_MS + minute * MINUTE_MS });
  t.equal(minuteOf(usage([50, 100, 50], until(70)).status()), 62);
  t.equal(minuteOf(usage([50, 100, 50], until(55)).status()), 82);
});
