/** `halo_problems` follows the overview, and never holds up or empties a scrape. */
import t from 'tap';
import type { OverviewContext } from '#apps/server/overview/context.js';
import { type ProblemKind, ProblemMetric } from '#apps/server/overview/problem-metric.js';
import { currentProblems } from '#apps/server/overview/routes.js';
import { CodedError } from '#runtime/failure.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';

const DISK = { code: 'disk_nearly_full', severity: 'critical' };
const FAILED = { code: 'check_failed', severity: 'warning' };

t.test('problems are counted by code, and checks that hang become a problem', async (t) => {
  let nowMs = 0;
  let runs = 0;
  let result = Promise.resolve<readonly ProblemKind[]>([DISK, DISK]);
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => nowMs,
    schedule: (callback) => {
      const immediate = setImmediate(callback);
      return { cancel: () => clearImmediate(immediate) };
    },
  };
  const metric = new ProblemMetric(() => {
    runs += 1;
    return result;
  }, clock);
  const scrape = async (afterMs: number): Promise<unknown> => {
    nowMs += afterMs;
    const family = await metric.family();
    return 'samples' in family && family.samples;
  };
  const disks = { labels: DISK, value: 2 };
  t.strictSame(await scrape(0), [disks]);
  t.strictSame([await scrape(10), runs], [[disks], 1], 'close scrapes share a run');
  const { promise, resolve: finish } = Promise.withResolvers<readonly ProblemKind[]>();
  result = promise;
  t.strictSame(await scrape(15_000), [disks]);
  t.strictSame(await scrape(20_000), [disks, { labels: FAILED, value: 1 }]);
  t.equal(runs, 2, 'runs do not pile up');
  finish([]);
  t.strictSame(await scrape(15_000), []);
});

t.test('disk space and retention are exported even if other checks lack storage', async (t) => {
  const outage = () => Promise.reject(new CodedError('store_unavailable', 'No storage.'));
  const retention = {
    obstacle: async () => ({ detail: 'A sink is behind.', nextStep: 'Wait.' }),
    fullDisks: async () => [{ name: 'the data directory', freeBytes: 1, daysLeft: 1 }],
  };
  const ask = ({ name }: { readonly name: string }) =>
    new Proxy(name === 'retention' ? retention : {}, {
      get: (calls, call) =>
        Reflect.get(calls, call) ?? (name === 'retention' ? async () => null : outage),
    });
  const context = { ask, status: outage, clock: systemClock, settings: {} };
  const problems = await currentProblems(context as unknown as OverviewContext);
  t.strictSame(
    problems.filter(({ code }) => code !== FAILED.code),
    [DISK, { code: 'audit_retention_held_up', severity: 'warning' }],
  );
  t.ok(problems.some(({ code }) => code === FAILED.code));
});
