/** The record with which `--resume` continues a run: one file for each job that has passed. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TESTED_FRONT } from '../fixtures/http/tested-front.js';
import { listFiles } from '../fixtures/project-files.js';
import type { Job } from './jobs.js';
import { hasPassed, type JobResult } from './run-job.js';

/** The variables that change what a test checks, or whether it may be skipped. */
const TEST_VARIABLE = /^(CI|STEPS|MINUTES|WORLDS|SILENT_SECONDS|\w*(SEED|ROUNDS|_RECORDS))$/;
/**
 * A program's path differs between runs that install it in a new folder, so only its name counts.
 */
const PROGRAM_VARIABLE = /^\w+_PROGRAM$/;

/** Everything besides the job itself that an earlier pass must have in common with this run. */
export interface Conditions {
  /** A digest of the checkout's files, including those that are not committed. */
  readonly tree: string;
  readonly node: string;
  readonly front: string;
  readonly variables: readonly string[];
}

export function readConditions(root: string, environment = process.env): Conditions {
  const tree = createHash('sha256');
  for (const path of listFiles(root)) {
    const content = readFileSync(join(root, path));
    tree.update(`${path} ${content.length}\n`).update(content);
  }
  const names = Object.keys(environment).sort();
  const settings = names.filter((name) => TEST_VARIABLE.test(name));
  return {
    tree: tree.digest('hex'),
    node: `${process.version} ${process.platform} ${process.arch}`,
    front: TESTED_FRONT.kind,
    variables: [
      ...settings.map((name) => `${name}=${environment[name]}`),
      ...names.filter((name) => PROGRAM_VARIABLE.test(name)),
    ],
  };
}

/** A missing or damaged record has the job run again. */
function readRecord(path: string): JobResult | undefined {
  try {
    const result = JSON.parse(readFileSync(path, 'utf8'));
    return result.job !== undefined && hasPassed(result) ? result : undefined;
  } catch {
    return undefined;
  }
}

export type RunJob = (job: Job) => Promise<JobResult>;

/**
 * Wraps `run`, so that a job that has passed under the same conditions returns its recorded result.
 * The record is per job rather than per file, because a leaked handle or a late error fails a file
 * only when its process ends.
 */
export function resuming(folder: string, currentConditions: () => Conditions, run: RunJob): RunJob {
  mkdirSync(folder, { recursive: true });
  const conditions = JSON.stringify(currentConditions());
  return async (job) => {
    const key = createHash('sha256').update(conditions).update(JSON.stringify(job)).digest('hex');
    const path = join(folder, `${key}.json`);
    const recorded = readRecord(path);
    if (recorded !== undefined) return { ...recorded, isResumed: true };
    const result = await run(job);
    // After an edit during the run, it is unknown which tree the job has tested.
    if (hasPassed(result) && JSON.stringify(currentConditions()) === conditions) {
      // The rename keeps an interruption from leaving half a record.
      writeFileSync(`${path}.partial`, JSON.stringify(result));
      renameSync(`${path}.partial`, path);
    }
    return result;
  };
}
