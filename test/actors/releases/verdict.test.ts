/** Seeded simulations of the verdict, evaluated 100 times per run. */
import t from 'tap';
import { verdictOf } from '#actors/releases/verdict.js';
import { seededRandom } from '#runtime/random.js';
import { matches } from '../../fixtures/match.js';

const METRICS = [{ name: 'errors', tolerance: 0.1, floor: 0.005 }];
const RUNS = 40;

/** The share of runs that were rolled back. `reported` is the candidate's chance to report. */
function rollbacks(share: number, errors: readonly [number, number], reported = 1): number {
  const rolledBack = Array.from({ length: RUNS }, (_, seed) => {
    const random = seededRandom(seed + 1);
    const arm = () => ({ count: 0, sums: [0] as [number] });
    const totals = Array.from({ length: 64 }, () => ({ current: arm(), candidate: arm() }));
    for (let evaluation = 0; evaluation < 100; evaluation += 1) {
      for (let session = 0; session < 400; session += 1) {
        const isCandidate = random.fraction() < share;
        if (isCandidate && random.fraction() >= reported) continue;
        const own =
          totals[Math.floor(random.fraction() * 64)]![isCandidate ? 'candidate' : 'current'];
        // The requests of a session fail together.
        own.count += 5;
        if (random.fraction() < errors[isCandidate ? 1 : 0]) own.sums[0] += 5;
      }
      if (verdictOf(totals, share, METRICS).action === 'rollback') return true;
    }
    return false;
  });
  return rolledBack.filter(Boolean).length / RUNS;
}

t.test('at most 5% of harmless candidates are rolled back', async (t) => {
  for (const share of [0.01, 0.1, 0.5]) t.ok(rollbacks(share, [0.05, 0.05]) <= 0.05, `at ${share}`);
});

t.test('failing, half-missing and silent candidates are rolled back', async (t) => {
  t.equal(rollbacks(0.1, [0, 0.03]), 1);
  t.equal(rollbacks(0.1, [0, 0], 0.5), 1);
  t.equal(rollbacks(0.1, [0, 0], 0), 1);
});

t.test('a small share that happens to include no laptop is not taken for a crash', async (t) => {
  const totals = Array.from({ length: 64 }, (_, reporter) => ({
    current: { count: reporter % 2 === 0 ? 2_000 : 4_000, sums: [0] },
    candidate: { count: 0, sums: [0] },
  }));
  matches(t, verdictOf(totals, 0.01, METRICS), { action: 'hold', ratio: 'ok' });
});
