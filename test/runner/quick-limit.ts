/**
 * The limit on the CPU time of a file in the quick suite. It is a multiple of a reference workload
 * that the same run measures, so it means the same on a slow machine as on a fast one. A file above
 * it is only reported, because no measurement is exact enough to fail a run.
 */
import { createHash } from 'node:crypto';
import type { FileResult } from './run-files.js';
import { suiteOf } from './selection.js';
import { ALWAYS_QUICK } from './slow-files.js';

/** About 5 s on a 2 GHz core. */
export const REFERENCE_MULTIPLE_MAX = 200;
/** Enough to measure, and little enough to repeat after every job. */
const REFERENCE_RECORDS = 4_000;

/** The CPU time of a fixed amount of typical work: serializing, parsing and hashing records. */
export function measureReferenceSeconds(): number {
  const before = process.cpuUsage();
  let record = { sequence: 0, previous: '' };
  while (record.sequence < REFERENCE_RECORDS) {
    const text = JSON.stringify(record);
    const previous = createHash('sha256').update(text).digest('hex');
    record = { sequence: JSON.parse(text).sequence + 1, previous };
  }
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000_000;
}

export interface ExpensiveFile {
  readonly name: string;
  /** Its CPU time, divided by the median of the reference workload's. */
  readonly multiple: number;
}

/** The quick files above the limit, the most expensive first. */
export function filesAboveLimit(
  files: readonly Pick<FileResult, 'name' | 'cpuSeconds'>[],
  referenceSeconds: readonly number[],
): ExpensiveFile[] {
  const sorted = referenceSeconds.toSorted((one, other) => one - other);
  const median = sorted[Math.floor(sorted.length / 2)];
  if (median === undefined) return [];
  return files
    .filter(({ name }) => suiteOf(name) === 'quick' && !ALWAYS_QUICK.includes(name))
    .map(({ name, cpuSeconds }) => ({ name, multiple: Math.round(cpuSeconds / median) }))
    .filter(({ multiple }) => multiple > REFERENCE_MULTIPLE_MAX)
    .sort((one, other) => other.multiple - one.multiple);
}
