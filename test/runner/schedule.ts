/** Decides when each job starts, so that no core is idle and no job is starved. */
import { availableParallelism, cpus } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Job } from './jobs.js';

/** Long enough for the last job that started to show its load. */
const SAMPLE_MS = 1_000;
/** Another job starts if the machine was idle for this share of a sample. */
const IDLE_SHARE_MIN = 0.25;
/** Waiting jobs can all wake at once, so their number is limited to this multiple of the usual. */
const PROCESSES_MULTIPLE_MAX = 2;

export interface Schedule {
  /** How many shared jobs run at once on a busy machine. */
  readonly processes: number;
  run(job: Job): Promise<void>;
  /** Observes the machine for a moment. */
  hasSpareCpu?(): Promise<boolean>;
}

export async function runJobs(jobs: readonly Job[], schedule: Schedule): Promise<void> {
  const inLane = (lane: Job['lane']): Job[] => jobs.filter((job) => job.lane === lane);
  const inTurn = async (lane: Job['lane']): Promise<void> => {
    for (const job of inLane(lane)) await schedule.run(job);
  };
  await Promise.all([runTogether(inLane('shared'), schedule), inTurn('timed')]);
  await inTurn('alone');
}

async function runTogether(jobs: readonly Job[], schedule: Schedule): Promise<void> {
  const { processes, hasSpareCpu = sampleIdleTime } = schedule;
  const running = new Set<Promise<void>>();
  const untilThereIsRoom = async (): Promise<void> => {
    while (running.size >= processes) {
      const mayGrow = running.size < PROCESSES_MULTIPLE_MAX * processes;
      if ((await Promise.race([...running, ...(mayGrow ? [hasSpareCpu()] : [])])) === true) return;
    }
  };
  for (const job of jobs) {
    await untilThereIsRoom();
    const ended: Promise<void> = schedule.run(job).finally(() => running.delete(ended));
    running.add(ended);
  }
  await Promise.all(running);
}

async function sampleIdleTime(): Promise<boolean> {
  const idleMs = (): number => cpus().reduce((sum, { times }) => sum + times.idle, 0);
  const before = idleMs();
  await sleep(SAMPLE_MS);
  const cores = cpus().length;
  // In a container with a CPU limit, the machine's idle time is not available to this run.
  return (
    availableParallelism() === cores && idleMs() - before >= IDLE_SHARE_MIN * SAMPLE_MS * cores
  );
}
