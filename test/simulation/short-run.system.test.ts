/** A short simulation run. Use `npm run sim` for long ones (docs/internals/testing.md). */
import t from 'tap';
import { simulate } from './simulator.js';

/** Enough to hit every kind of fault a few times. */
const SEEDS = Number(process.env['ROUNDS'] ?? 40);
const FIRST_SEED = Number(process.env['SEED'] ?? 1);

t.test(`every invariant holds in ${SEEDS} simulated runs from seed ${FIRST_SEED}`, async (t) => {
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed += 1) {
    const { failure } = await simulate(seed);
    if (failure !== undefined) t.fail(`seed ${seed}: ${failure}`);
  }
});
