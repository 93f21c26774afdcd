import t from 'tap';
import { nearlyFull, type Sample, withSample } from '#actors/audit-retention/disk-watch.js';
import { diskProblem } from '#apps/server/overview/retention-check.js';
import { matches } from '../../fixtures/match.js';

const HOUR_MS = 3_600_000;
const GB = 1e9;

/** The problem after a sample every ten minutes. */
function problemAfter(hours: number, freeAt: (hour: number) => number) {
  let samples: readonly Sample[] = [];
  for (let step = 0; step <= hours * 6; step += 1) {
    samples = withSample(samples, [(step / 6) * HOUR_MS, freeAt(step / 6)]);
  }
  t.ok(samples.length <= 170, 'a week of samples is kept');
  const disk = nearlyFull('the data directory', samples, [hours * HOUR_MS, freeAt(hours)]);
  return disk && diskProblem(disk);
}

t.test('a disk that lasts less than two weeks is reported with its days', async (t) => {
  const freeAt = (hour: number) => 40 * GB - (hour / 24) * GB;
  t.equal(problemAfter(20 * 24, freeAt), undefined);
  matches(t, problemAfter(30 * 24, freeAt), {
    severity: 'warning',
    detail: '10,000 MB are free, which lasts about 10 days at the recent rate.',
  });
  matches(t, problemAfter(39.5 * 24, freeAt), { severity: 'critical', detail: /less than a day/ });
});

t.test('a few busy hours are no trend, but little space is always reported', async (t) => {
  t.equal(
    problemAfter(3, (hour) => (50 - 5 * hour) * GB),
    undefined,
  );
  matches(
    t,
    problemAfter(0, () => 0.5 * GB),
    { detail: '500 MB are free.' },
  );
});

t.test('growth is noticed soon after a disk is enlarged', async (t) => {
  const freeAt = (hour: number) => (hour < 100 ? 2 * GB : 20 * GB - ((hour - 100) / 12) * GB);
  matches(t, problemAfter(148, freeAt), { detail: /about [78] days/ });
});
