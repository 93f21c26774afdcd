/** Runs one job's files in a process, and collects their results and output. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { setPriority } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { COVERAGE_VARIABLES } from './coverage/variables.js';
import type { Job } from './jobs.js';
import { measureReferenceSeconds } from './quick-limit.js';
import type { FileResult } from './run-files.js';

const PROGRAM = fileURLToPath(new URL('./run-files.js', import.meta.url));
const CODE_CACHE = fileURLToPath(new URL('../code-cache', import.meta.url));
/** On SIGALRM, tap lists the open handles and exits within 10 s, unless its thread is blocked. */
const KILL_AFTER_TIMEOUT_MS = 20_000;
/** A job with this niceness gets a third as much CPU time as a timed job, if both want it. */
const NICENESS_BESIDE_TIMED = 5;

export interface JobOptions {
  /** A directory for the output. */
  readonly scratch: string;
  /** 0 means no limit. */
  readonly timeoutSeconds: number;
  readonly hasSourceMaps: boolean;
  /** Whether a timed job may run beside the shared ones, which then yield to it. */
  readonly hasTimedJobs?: boolean;
}

export interface JobResult {
  readonly job: Job;
  /** The files that finished, which are the first of the job's. */
  readonly files: readonly FileResult[];
  /** The exit code, or the signal's name. */
  readonly exit: number | string;
  readonly tap: string;
  readonly stderr: string;
  /** The CPU time of the reference workload, measured when the process had ended. */
  readonly referenceSeconds: number;
  /** Whether this is the record of an earlier run. */
  readonly isResumed: boolean;
}

export function hasPassed({ job, files, exit }: JobResult): boolean {
  return exit === 0 && files.filter(({ isOk }) => isOk).length === job.files.length;
}

export async function runJob(job: Job, options: JobOptions): Promise<JobResult> {
  const { timeoutSeconds } = options;
  const timeoutMs = timeoutSeconds * 1_000;
  const directory = mkdtempSync(join(options.scratch, 'job-'));
  const read = (name: string): string => readFileSync(join(directory, name), 'utf8');
  const resultsFile = join(directory, 'results');
  writeFileSync(resultsFile, '');
  // Unlike a pipe, a file loses no output in a crash, and no leftover process can hold it open.
  const outputs = ['tap', 'stderr'].map((name) => openSync(join(directory, name), 'a'));
  const flags = options.hasSourceMaps ? ['--enable-source-maps'] : [];
  const child = spawn(process.execPath, [...flags, PROGRAM, resultsFile, ...job.files], {
    stdio: ['ignore', ...outputs],
    env: { ...environmentOf(timeoutSeconds), ...job.variables },
    // Linux divides CPU time between sessions first and between threads second. In a session of its
    // own, a file with one busy thread is not starved by a file that runs a cluster under load.
    detached: process.platform === 'linux',
    timeout: timeoutMs,
    killSignal: 'SIGALRM',
  });
  for (const descriptor of outputs) closeSync(descriptor);
  if (options.hasTimedJobs && job.lane === 'shared') lowerPriority(child.pid!);
  const kill = () => child.kill('SIGKILL');
  const killTimer = timeoutMs > 0 ? setTimeout(kill, timeoutMs + KILL_AFTER_TIMEOUT_MS) : undefined;
  const [code, signal] = await once(child, 'exit');
  clearTimeout(killTimer);
  return {
    job,
    files: resultLines(directory).map((line) => JSON.parse(line) as FileResult),
    exit: code ?? signal,
    tap: read('tap'),
    stderr: read('stderr'),
    referenceSeconds: measureReferenceSeconds(),
    isResumed: false,
  };
}

/** The process's children inherit its priority. Linux has another one for each session. */
function lowerPriority(pid: number): void {
  try {
    setPriority(pid, NICENESS_BESIDE_TIMED);
    writeFileSync(`/proc/${pid}/autogroup`, String(NICENESS_BESIDE_TIMED));
  } catch (error) {
    // An ordinary user may change ten sessions a second. Otherwise, the whole run already has a
    // lower priority, or this system does not schedule by session.
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') setTimeout(lowerPriority, 100, pid);
  }
}

/** The number of files that have finished, including those whose process is still running. */
export function countFinishedFiles({ scratch }: JobOptions): number {
  return readdirSync(scratch).flatMap((name) => resultLines(join(scratch, name))).length;
}

function resultLines(directory: string): string[] {
  return readFileSync(join(directory, 'results'), 'utf8').split('\n').filter(Boolean);
}

function environmentOf(timeoutSeconds: number): NodeJS.ProcessEnv {
  return {
    ...process.env,
    NODE_OPTIONS: undefined,
    ...COVERAGE_VARIABLES,
    TAP_TIMEOUT: String(timeoutSeconds),
    TAP_SAVE_FIXTURE: '1',
    // This saves a quarter of the time in which a process loads its modules.
    NODE_COMPILE_CACHE: CODE_CACHE,
    // A test that cannot run is reported as skipped, except in CI.
    ...(process.env['CI'] === 'true' && { TAP_FAIL_SKIP: '1' }),
  };
}
