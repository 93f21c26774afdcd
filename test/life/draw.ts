/**
 * Draws lives. Starting a process is expensive, so a life is short, and the odds favor the
 * combinations in which faults hide: something is granted, backed up, taken away, and restored.
 */
import * as fc from 'fast-check';
import { Model } from './model.js';
import { applyStep, type KindName, possibleSteps, STEPS, type Step } from './steps.js';

const STEPS_PER_LIFE = 20;
const TAKES_AWAY: readonly string[] = [
  'revoke-laptop',
  'revoke-key',
  'kill',
  'limit',
  'withdraw-limit',
  'deprovision',
  'erase',
] satisfies KindName[];

function weightsFor(model: Model, earlier: readonly Step[]): Record<KindName, number> {
  const kinds = earlier.map(([kind]) => kind);
  const since = (...marks: KindName[]): string[] =>
    kinds.slice(kinds.findLastIndex((kind) => marks.includes(kind as KindName)) + 1);
  const countTaken = (steps: string[]) => steps.filter((kind) => TAKES_AWAY.includes(kind)).length;
  // Admin tokens exist from the start, and are no reason to issue fewer laptops and keys.
  const issued = [...model.access()].filter(([question]) => !question.includes('admin token'));
  const allowed = issued.filter(([, result]) => result === true).length;
  const hasBackup = model.backups.size > 0;
  const granting = allowed < 3 ? 12 : 1;
  const taking = allowed > 0 && (hasBackup || model.isDiskFull) ? 6 : 1;
  const atStake = countTaken(since('back-up', 'restore'));
  /** These restart Halos, so one of each is usually enough. */
  const costly = (kind: KindName, weight: number) => (kinds.includes(kind) ? 1 : weight);
  return {
    enroll: granting,
    'create-key': granting,
    'run-command': model.commands.size === 0 ? 16 : 2,
    'revoke-laptop': taking,
    'revoke-key': taking,
    kill: taking,
    limit: taking + 2,
    'withdraw-limit': taking,
    deprovision: taking,
    erase: 2 * taking,
    lift: 6,
    reinstate: 16,
    'back-up': hasBackup ? 3 : 8 * allowed,
    restore: 2 + 7 * atStake,
    archive: costly('archive', hasBackup ? 6 : 2),
    'lose-archive-volume': costly('lose-archive-volume', 6),
    'rotate-key': costly('rotate-key', hasBackup ? 4 : 1),
    'fill-disk': costly('fill-disk', allowed > 0 ? 4 : 1),
    'free-disk': 1 + 20 * countTaken(since('fill-disk')) + 4 * since('fill-disk').length,
    crash: costly('crash', model.isDiskFull ? 8 : 2),
    import: atStake > 0 && hasBackup ? 1 : 4,
  };
}

/** Each step is drawn from those that the model allows after the earlier ones. */
const lives: fc.Arbitrary<Step[]> = fc.gen().map((draw) => {
  const model = new Model();
  const steps: Step[] = [];
  const add = (step: Step): void => {
    steps.push(step);
    applyStep(model, step);
  };
  add(draw(() => fc.constantFrom(...possibleSteps('init', model))));
  while (steps.length < STEPS_PER_LIFE) {
    const weights = weightsFor(model, steps);
    const options = (Object.keys(STEPS) as KindName[]).flatMap((kind) => {
      const possible = possibleSteps(kind, model);
      if (possible.length === 0) return [];
      return { arbitrary: fc.constantFrom(...possible), weight: weights[kind] };
    });
    add(draw(() => fc.oneof(...options)));
  }
  return steps;
});

export async function drawLife(seed: number): Promise<Step[]> {
  const [life] = await fc.sample<Step[]>(lives, { seed, numRuns: 1, plugins: [fc.unbiased()] });
  return life!;
}
