/**
 * Records what the servers' threads, PostgreSQL and an idle process on each core do during a
 * measurement, so that a stall can be explained afterward. Stalls are rare, so a repeat of the
 * measurement would seldom meet one.
 */
import { setTimeout as wait } from 'node:timers/promises';
import type pg from 'pg';
import type { IdlePause } from '../../generators/idle-process.js';
import { JobWorker } from '../../generators/job-process.js';
import { nowMs } from '../../generators/open-loop.js';
import type { ServerProcess } from '../../servers/server-process.js';
import { allowedCores } from '../one-core.js';
import { type ThreadTimes, threadTimes } from '../proc-readings.js';

/** Half of the shortest stall, so that each has a sample. */
const PERIOD_MS = 25;
/** On a larger machine, the first cores stand for the others. */
const WATCHED_CORES_MAX = 8;
const IDLE_RESPONSE_WITHIN_MS = 10_000;

const RUNNING_STATEMENTS = {
  name: 'running_statements',
  text: `
    SELECT coalesce(wait_event_type || ':' || wait_event, 'CPU') AS event,
      date_part('epoch', clock_timestamp() - query_start) * 1000 AS "ageMs"
    FROM pg_stat_get_activity(NULL)
    WHERE state = 'active' AND backend_type = 'client backend' AND pid <> pg_backend_pid()`,
};

/** A running statement, with its wait event in PostgreSQL's terms. */
export interface RunningStatement {
  readonly event: string;
  readonly ageMs: number;
}

export interface Sample {
  readonly atMs: number;
  readonly statements: readonly RunningStatement[];
  readonly threads: readonly ThreadTimes[];
}

export interface Recording {
  readonly samples: readonly Sample[];
  /** One list for each watched core. */
  readonly idlePauses: readonly (readonly IdlePause[])[];
}

/** Runs `work` while it records. Without a `database`, the samples have no statements. */
export async function recordDuring<Result>(
  servers: readonly ServerProcess[],
  database: pg.Client | undefined,
  work: () => Promise<Result>,
): Promise<[Result, Recording]> {
  const idlers = startIdleProcesses();
  const takePauses = () => Promise.all(idlers.map((one) => one.run({}, IDLE_RESPONSE_WITHIN_MS)));
  const stop = new AbortController();
  try {
    // The first response shows that the processes have started.
    await takePauses();
    const [result, samples] = await Promise.all([
      work().finally(() => stop.abort()),
      sampleUntil(stop.signal, servers, database),
    ]);
    return [result, { samples, idlePauses: await takePauses() }];
  } finally {
    await Promise.all(idlers.map((one) => one.stop()));
  }
}

/** A host can pause one core alone, so each gets a process. Without taskset, there is only one. */
function startIdleProcesses(): JobWorker<object, IdlePause[]>[] {
  const cores = allowedCores().slice(0, WATCHED_CORES_MAX).map(String);
  const places = cores.length === 0 ? [undefined] : cores;
  return places.map((core) => new JobWorker('./idle-process.js', core));
}

async function sampleUntil(
  stop: AbortSignal,
  servers: readonly ServerProcess[],
  database: pg.Client | undefined,
): Promise<Sample[]> {
  const samples: Sample[] = [];
  while (!stop.aborted) {
    await wait(PERIOD_MS);
    const running = await database?.query<RunningStatement>(RUNNING_STATEMENTS);
    const threads = servers.flatMap(({ name, ready }) =>
      threadTimes(ready.pid).map((one) => ({ ...one, name: `thread ${one.name} of ${name}` })),
    );
    samples.push({ atMs: nowMs(), statements: running?.rows ?? [], threads });
  }
  return samples;
}
