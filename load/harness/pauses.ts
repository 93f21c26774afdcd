/** Samples PostgreSQL's wait events during a measurement, to attribute its longest pause. */
import { setTimeout as wait } from 'node:timers/promises';
import type pg from 'pg';
import { nowMs } from '../generators/open-loop.js';

const PERIOD_MS = 25;
/** Anything shorter is ordinary contention for two cores. */
const PAUSE_MIN_MS = 75;
/** `WALWrite` is the queue behind the backend that flushes the log. */
const DISK_WAIT = /^(IO:|LWLock:WALWrite)/;

const RUNNING_STATEMENTS = {
  name: 'running_statements',
  text: `
    SELECT coalesce(wait_event_type || ':' || wait_event, 'CPU') AS event,
      date_part('epoch', clock_timestamp() - query_start) * 1000 AS "ageMs"
    FROM pg_stat_get_activity(NULL)
    WHERE state = 'active' AND backend_type = 'client backend' AND pid <> pg_backend_pid()`,
};

export interface WaitSample {
  readonly dueMs: number;
  /** How late the sample was. Its query needs neither the disk nor a row's lock. */
  readonly lateMs: number;
  readonly statements: ReadonlyArray<{ readonly event: string; readonly ageMs: number }>;
}

export async function sampleWaits<Result>(
  client: pg.Client,
  work: Promise<Result>,
): Promise<[Result, WaitSample[]]> {
  let isDone = false;
  const sample = async (): Promise<WaitSample[]> => {
    const samples: WaitSample[] = [];
    while (!isDone) {
      const dueMs = nowMs() + PERIOD_MS;
      await wait(PERIOD_MS);
      const { rows } = await client.query(RUNNING_STATEMENTS);
      samples.push({ dueMs, lateMs: nowMs() - dueMs, statements: rows });
    }
    return samples;
  };
  const done = work.finally(() => {
    isDone = true;
  });
  return Promise.all([done, sample()]);
}

/** One sentence for the report, about the period in which latencies were recorded. */
export function describePauses(
  samples: readonly WaitSample[],
  { elapsedMs, endedMs }: { readonly elapsedMs: number; readonly endedMs: number },
): string {
  // Before and after that period, this process's own work delays the sampler.
  const measured = samples.flatMap((one) => {
    const fromMs = Math.max(one.dueMs, endedMs - elapsedMs);
    const untilMs = Math.min(one.dueMs + one.lateMs, endedMs);
    return untilMs < fromMs ? [] : { ...one, lateMs: untilMs - fromMs };
  });
  const longest = measured.reduce<WaitSample>(
    (best, one) => (pauseMs(one) > pauseMs(best) ? one : best),
    { dueMs: 0, lateMs: 0, statements: [] },
  );
  const ms = Math.round(pauseMs(longest));
  if (ms < PAUSE_MIN_MS) return `No sample showed a pause of ${PAUSE_MIN_MS} ms in PostgreSQL.`;
  if (longest.lateMs > ms / 2) return `The machine paused for ${ms} ms: the sampler stopped too.`;
  const slow = longest.statements.filter(({ ageMs }) => ageMs > ms / 2);
  const events = [...new Set(slow.map(({ event }) => event))];
  const cause = events.some((event) => DISK_WAIT.test(event)) ? ' for the disk' : '';
  return `PostgreSQL’s longest statement waited ${ms} ms${cause} (${events.join(', ')}).`;
}

function pauseMs({ lateMs, statements }: WaitSample): number {
  return Math.max(lateMs, ...statements.map(({ ageMs }) => ageMs));
}
