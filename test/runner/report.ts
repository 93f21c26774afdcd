/** The runner's output: a line per file and the failures in full, or TAP. Both end with totals. */
import { TESTED_FRONT } from '../fixtures/http/tested-front.js';
import { cpuSeconds } from './cpu-time.js';
import type { Job } from './jobs.js';
import { filesAboveLimit, REFERENCE_MULTIPLE_MAX } from './quick-limit.js';
import type { FileResult, TestCounts } from './run-files.js';
import { hasPassed, type JobResult } from './run-job.js';
import { seedOf, skipReasonsOf, withoutPassed } from './tap-text.js';

export interface Run {
  readonly jobs: readonly Job[];
  /** Fewer than the jobs if the run was interrupted. */
  readonly results: readonly JobResult[];
  /** The number of processes that the runner had to kill. */
  readonly leftovers: number;
}

/** Each method returns the text to print. */
export interface Report {
  start(jobs: readonly Job[]): string;
  /** Shows that the run advances while no job ends. */
  progress(finishedFiles: number): string;
  /** `position` counts the finished jobs, from 1. */
  job(result: JobResult, position: number): string;
  end(run: Run): string;
}

export const plainReport: Report = {
  start: () => textOf([HEADING]),
  progress: (finishedFiles) => textOf([progressLine(finishedFiles)]),
  job: (result) => {
    // Libraries repeat their warnings. The stderr of a failed job is printed with its failure.
    const warnings = hasPassed(result) ? new Set(linesOf(result.stderr)) : [];
    return textOf([...fileLines(result), ...warnings]);
  },
  end: (run) => {
    const failed = run.results.filter((result) => !hasPassed(result));
    return textOf([...failed.flatMap(failureLines), ...limitLines(run), '', ...totals(run)]);
  },
};

export const tapReport: Report = {
  start: (jobs) => textOf(['TAP version 14', `1..${jobs.length}`]),
  progress: (finishedFiles) => textOf([asComment(progressLine(finishedFiles))]),
  job: (result, position) => {
    const { title } = result.job;
    const output = linesOf(result.tap).filter((line) => !line.startsWith('TAP version'));
    return textOf([
      `# Subtest: ${title}`,
      ...output.map((line) => `    ${line}`),
      `${hasPassed(result) ? 'ok' : 'not ok'} ${position} - ${title}`,
      ...[...linesOf(result.stderr), HEADING, ...fileLines(result)].map(asComment),
    ]);
  },
  end: (run) => textOf([...limitLines(run), ...totals(run)].map(asComment)),
};

const HEADING = row('result', 'tests', 'CPU s', 'wall s', 'file');

function row(result: string, tests: string, cpu: string, wall: string, file: string): string {
  return `${result.padEnd(7)}${tests.padStart(6)}${cpu.padStart(8)}${wall.padStart(8)}  ${file}`;
}

function progressLine(finishedFiles: number): string {
  return row('', '', '', '', `(${finishedFiles} files have run so far)`);
}

function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${line}\n`).join('');
}

function linesOf(text: string): string[] {
  return text === '' ? [] : text.trimEnd().split('\n');
}

function asComment(line: string): string {
  return `# ${line}`;
}

type Outcome = 'ok' | 'FAILED' | 'not run';

/** If a process fails outside its files' tests, as with a leaked handle, any may be the cause. */
function outcomeOf(name: string, result: JobResult): Outcome {
  const { job, files } = result;
  const index = job.files.indexOf(name);
  if (index > files.length) return 'not run';
  if (files[index]?.isOk !== true) return 'FAILED';
  const isUnexplained = !hasPassed(result) && hasOnlyPassedFiles(result);
  return isUnexplained ? 'FAILED' : 'ok';
}

function hasOnlyPassedFiles(result: JobResult): boolean {
  return hasPassed({ ...result, exit: 0 });
}

function fileLines(result: JobResult): string[] {
  const { job, files, tap } = result;
  return job.files.flatMap((name, index) => {
    const outcome = outcomeOf(name, result);
    const file = files[index];
    if (file === undefined) return [row(outcome, '', '', '', name)];
    const tests = String(file.tests.passed + file.tests.failed);
    return [
      row(outcome, tests, file.cpuSeconds.toFixed(1), file.wallSeconds.toFixed(1), name),
      ...skipReasonsOf(name, tap).map((reason) => row('', '', '', '', `  skipped: ${reason}`)),
    ];
  });
}

function failureLines(result: JobResult): string[] {
  const { job, exit, tap, stderr } = result;
  const failed = job.files.filter((name) => outcomeOf(name, result) === 'FAILED');
  const ending = typeof exit === 'number' ? `exited with code ${exit}` : `was ended by ${exit}`;
  const isExplained = result.files.length === job.files.length && !hasOnlyPassedFiles(result);
  const groups = hasOnlyPassedFiles(result) ? [failed] : failed.map((name) => [name]);
  return [
    '',
    `Failure in ${failed.join(', ')}:`,
    ...linesOf(withoutPassed(tap)),
    ...linesOf(stderr),
    ...(isExplained ? [] : [`The process ${ending}.`]),
    ...groups.map((names) => `To repeat: ${repeatCommand(names, result)}`),
  ];
}

function repeatCommand(names: readonly string[], { job, tap }: JobResult): string {
  const seed = names.map((name) => seedOf(name, tap)).find((one) => one !== undefined);
  const variables = Object.entries({ ...job.variables, ...(seed && { SEED: seed }) });
  const assignments = variables.map(([name, value]) => `${name}=${value}`);
  return [...assignments, 'npm test --', ...names].join(' ');
}

function limitLines({ results }: Run): string[] {
  const expensive = filesAboveLimit(
    results.flatMap((result) => result.files),
    results.map((result) => result.referenceSeconds),
  );
  if (expensive.length === 0) return [];
  return [
    '',
    `These quick files cost over ${REFERENCE_MULTIPLE_MAX} times the reference workload.`,
    'Make them cheaper, or list them in test/runner/slow-files.ts:',
    ...expensive.map(({ name, multiple }) => `${String(multiple).padStart(7)}  ${name}`),
  ];
}

function totals({ jobs, results, leftovers }: Run): string[] {
  const outcomes = results.flatMap((result) =>
    result.job.files.map((name) => outcomeOf(name, result)),
  );
  const passed = outcomes.filter((outcome) => outcome === 'ok').length;
  const failed = outcomes.filter((outcome) => outcome === 'FAILED').length;
  const notRun = jobs.flatMap((job) => job.files).length - passed - failed;
  const files: readonly FileResult[] = results.flatMap((result) => result.files);
  const resumed = results.filter((result) => result.isResumed).flatMap((result) => result.files);
  const tests = (outcome: keyof TestCounts): string =>
    `${files.reduce((sum, file) => sum + file.tests[outcome], 0)} ${outcome}`;
  return [
    ...(leftovers > 0 ? [`${leftovers} processes were left running, and were killed`] : []),
    ...(resumed.length > 0 ? [`resumed: ${resumed.length} of the files passed earlier`] : []),
    `Node ${process.version}, ${TESTED_FRONT.kind} front end`,
    `time: ${Math.round(process.uptime())} s, and ${Math.round(cpuSeconds())} s of CPU time`,
    `files: ${passed} passed, ${failed} failed${notRun > 0 ? `, ${notRun} not run` : ''}`,
    `tests: ${tests('passed')}, ${tests('failed')}, ${tests('skipped')}`,
  ];
}
