/** Plays a life against real processes, and shrinks one that fails. */
import type { TestDatabases } from '../fixtures/postgres/database.js';
import { checkAccess, checkLog } from './checks.js';
import { Company } from './company.js';
import { Fault } from './fault.js';
import { Model } from './model.js';
import { applyStep, kindOf, possibleSteps, type Step, textOf } from './steps.js';

export type Databases = () => Promise<TestDatabases>;

export interface Failure {
  /** Up to the step that failed. */
  readonly steps: readonly Step[];
  readonly rule: string;
  readonly error: Error;
  readonly log: string;
  readonly restoreOutput: string;
}

export async function play(
  steps: readonly Step[],
  databases: Databases,
): Promise<Failure | undefined> {
  const model = new Model();
  const company = await Company.open(model, databases);
  const played: Step[] = [];
  try {
    for (const step of steps) {
      played.push(step);
      await kindOf(step).run(company, ...step.slice(1));
      applyStep(model, step);
      await checkAccess(company);
      await checkLog(company);
    }
    return undefined;
  } catch (thrown) {
    const error = thrown as Error;
    const rule = error instanceof Fault ? error.rule : error.message;
    return { steps: played, rule, error, log: company.log, restoreOutput: company.restoreOutput };
  } finally {
    await company.close();
  }
}

/** Leaves out the steps that are impossible after the earlier ones. */
export function onlyPossible(steps: readonly Step[]): Step[] {
  const model = new Model();
  return steps.filter((step) => {
    const text = textOf([step]);
    const isPossible = possibleSteps(step[0], model).some((other) => textOf([other]) === text);
    if (isPossible) applyStep(model, step);
    return isPossible;
  });
}

/**
 * Removes runs of steps, then single ones, while the same rule fails. A try takes seconds, so this
 * replaces fast-check's shrinking, which needs hundreds and would also simplify each step's words.
 */
export async function shrink(
  found: Failure,
  databases: Databases,
  deadlineMs: number,
): Promise<Failure> {
  let failure = found;
  const tried = new Set<string>();
  for (const size of [4, 2, 1, 1]) {
    for (let end = failure.steps.length - 1; end > 1 && Date.now() < deadlineMs; end -= size) {
      const { steps } = failure;
      if (end >= steps.length) continue;
      const fewer = onlyPossible([...steps.slice(0, Math.max(1, end - size)), ...steps.slice(end)]);
      if (fewer.at(-1) !== steps.at(-1) || tried.has(textOf(fewer))) continue;
      tried.add(textOf(fewer));
      const again = await play(fewer, databases);
      if (again?.rule === failure.rule) failure = again;
    }
  }
  return failure;
}
