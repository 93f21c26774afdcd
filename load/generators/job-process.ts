/** Runs a generator as a separate process that returns one result for each job. */
import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { endChild, spawnTracked } from '../harness/child-processes.js';

/** Short, because a process that has returned its result has no state to save. */
const STOP_GRACE_MS = 2_000;
/**
 * A generator may have only one core for all its threads. Garbage collections must be rare and need
 * few helper threads, or received responses wait for them and appear slow.
 */
export const GENERATOR_FLAGS = ['--max-semi-space-size=64', '--v8-pool-size=1'];

export interface JobSpec<Job> {
  /** The compiled script's path, relative to this file. */
  readonly script: string;
  readonly job: Job;
  readonly withinMs: number;
  /** CPU list in `taskset` syntax. Default: all cores. */
  readonly cores?: string;
}

/** Runs one job in a new process. Rejects if the job fails or times out. */
export async function runJob<Job, Result>(spec: JobSpec<Job>): Promise<Result> {
  const worker = new JobWorker<Job, Result>(spec.script, spec.cores);
  try {
    return await worker.run(spec.job, spec.withinMs);
  } finally {
    await worker.stop();
  }
}

/** A generator process that is reused for several jobs, so that its code is JIT-compiled once. */
export class JobWorker<Job, Result> {
  private readonly child: ChildProcess;

  constructor(script: string, cores?: string) {
    const file = fileURLToPath(new URL(script, import.meta.url));
    const [command, ...args] = [
      ...(cores === undefined ? [] : ['taskset', '--cpu-list', cores]),
      process.execPath,
      ...GENERATOR_FLAGS,
      file,
    ];
    this.child = spawnTracked(command ?? '', args, {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
  }

  /** Rejects if the job fails or times out, or if the process exits. */
  run(job: Job, withinMs: number): Promise<Result> {
    const { child } = this;
    return new Promise((resolve, reject) => {
      const settled = (settle: () => void): void => {
        clearTimeout(timer);
        child.off('message', onMessage).off('exit', onExit).off('error', onError);
        settle();
      };
      const failed = (why: string): void => settled(() => reject(new Error(why)));
      const onMessage = (message: unknown): void => {
        const { result, error } = message as { result?: Result; error?: string };
        if (result === undefined) failed(`A generator failed: ${error}`);
        else settled(() => resolve(result));
      };
      const onExit = (): void => failed('A generator exited without a result.');
      const onError = (error: Error): void => settled(() => reject(error));
      const late = `A generator did not finish within ${withinMs} ms.`;
      const timer = setTimeout(() => failed(late), withinMs);
      child.on('message', onMessage).on('exit', onExit).on('error', onError);
      child.send(job as object);
    });
  }

  async stop(): Promise<void> {
    await endChild(this.child, STOP_GRACE_MS);
  }
}

/** Called in the generator process: runs each job from the parent and sends back the result. */
export function serveJobs<Job, Result>(run: (job: Job) => Promise<Result>): void {
  process.on('message', (job) => {
    run(job as Job).then(
      (result) => process.send?.({ result }),
      (error: unknown) => process.send?.({ error: String(error) }),
    );
  });
}
