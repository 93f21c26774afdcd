/**
 * A company's life: drawn sequences of what operators do and what happens to them, played against
 * real processes. After each step, access must equal the model's, and the audit log must verify.
 *
 * `SEED=7,8` plays those seeds, `MINUTES=30` random ones for that long, and `STEPS='init; …'` one
 * sequence. `SHRINK_MINUTES` limits the search for a shorter sequence after each failure.
 */
import { randomInt } from 'node:crypto';
import t, { type Test } from 'tap';
import { requireInstalled, requirePrograms } from '../fixtures/installed.js';
import { openDatabases, type TestDatabases } from '../fixtures/postgres/database.js';
import { appliesHere } from '../fixtures/restricted.js';
import { drawLife } from './draw.js';
import { canMount } from './machine.js';
import { onlyPossible, play, shrink } from './play.js';
import { parseSteps, STEPS, type Step, textOf } from './steps.js';

/**
 * After a change to the steps or their odds, choose new ones that pass the first test below. Avoid
 * `archive continuously`, with which a life depends on timing.
 */
const FIXED_SEEDS = [216, 239];
const { SEED, MINUTES, STEPS: GIVEN_STEPS, SHRINK_MINUTES = '2' } = process.env;
const PROGRAM = 'node dist/test/run.js company-life';

let opened: Promise<TestDatabases> | undefined;
const databases = (): Promise<TestDatabases> => {
  opened ??= openDatabases();
  return opened;
};
t.teardown(async () => (await opened)?.stop());

async function live(t: Test, steps: readonly Step[]): Promise<void> {
  const found = await play(steps, databases);
  if (found === undefined) {
    t.pass(textOf(steps));
    return;
  }
  t.comment(`${found.rule}, after: ${textOf(found.steps)}`);
  const failure = await shrink(found, databases, Date.now() + Number(SHRINK_MINUTES) * 60_000);
  // A comment stays on one line, so that it can be copied.
  t.comment(`To replay: STEPS='${textOf(failure.steps)}' ${PROGRAM}`);
  const { rule, error, log, restoreOutput } = failure;
  t.fail(rule, { problem: error.stack, log, restoreOutput });
}

function* seeds(): Generator<number> {
  if (MINUTES === undefined) {
    yield* SEED?.split(',').map(Number) ?? FIXED_SEEDS;
    return;
  }
  const endMs = Date.now() + Number(MINUTES) * 60_000;
  while (Date.now() < endMs) yield randomInt(1_000_000);
}

await t.test('the fixed seeds cover every kind of step', async (t) => {
  const steps = (await Promise.all(FIXED_SEEDS.map(drawLife))).flat();
  const words = new Set(steps.flat());
  const variants = ['in-place', 'on-new-disk', 'database', 'export', 'sink', 'with-runaway'];
  const missing = [...Object.keys(STEPS), ...variants].filter((word) => !words.has(word));
  t.strictSame(missing, []);
});

const canRun =
  appliesHere(t, 'a company’s life') &&
  requirePrograms(t, 'nsenter', 'setpriv') &&
  requireInstalled(t, 'an unshare that may mount', canMount());

if (canRun) {
  if (GIVEN_STEPS === undefined) {
    for (const seed of seeds()) {
      const steps = await drawLife(seed);
      await t.test(`access follows the model, with seed ${seed}`, (t) => live(t, steps));
    }
  } else {
    await t.test('access follows the model, with the given steps', async (t) => {
      const steps = parseSteps(GIVEN_STEPS);
      if (t.strictSame(onlyPossible(steps), steps, 'each step is possible')) await live(t, steps);
    });
  }
}
