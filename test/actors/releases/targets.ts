/** The target rate of each simulated situation, and a test for each. */
import t from 'tap';
import { type SITUATIONS, simulate } from './company.js';

const TARGETS: Readonly<Record<keyof typeof SITUATIONS, (rate: number) => boolean>> = {
  failingIsStopped: (rate) => rate >= 0.99,
  worseCompletes: (rate) => rate < 0.01,
  equalIsRolledBack: (rate) => rate <= 0.05,
  badLaptopIsRolledBack: (rate) => rate <= 0.05,
  outageIsRolledBack: (rate) => rate <= 0.05,
  equalCompletes: (rate) => rate >= 0.8,
};

/** Checks each company size separately, over all shares, with and without session IDs. */
export function testTargets(
  sizes: readonly number[],
  shares: readonly number[],
  seeds: (situation: keyof typeof SITUATIONS) => number,
): void {
  for (const situation of Object.keys(TARGETS) as (keyof typeof SITUATIONS)[]) {
    t.test(`${situation} meets its target`, async (t) => {
      for (const laptops of sizes) {
        const settings = shares.flatMap((share) =>
          (['session', 'device'] as const).map((unit) => ({ laptops, share, unit })),
        );
        const { rate, runs } = simulate(situation, settings, seeds(situation));
        const percent = (100 * rate).toFixed(1);
        t.ok(TARGETS[situation](rate), `${laptops} laptops: ${percent}% of ${runs} runs`);
      }
    });
  }
}
