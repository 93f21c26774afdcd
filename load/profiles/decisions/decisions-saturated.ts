/** Measures decision throughput, latency and CPU time, paced or at saturation. */

import type { DecisionsJob, DecisionsResult } from '../../generators/decision-traffic.js';
import { runJob } from '../../generators/job-process.js';
import { ALL_KINDS, KindTally } from '../../report/kind-tally.js';
import {
  type NetworkFigures,
  networkFigures,
  statementsSent,
} from '../../servers/database-network.js';
import type { LoadDatabases } from '../../servers/databases.js';
import type { ServerProcess } from '../../servers/server-process.js';

const JOB_GRACE_MS = 30_000;
const SCRIPTS = {
  paced: './decisions-process.js',
  autocannon: './decisions-autocannon-process.js',
};

export type DecisionsGenerator = keyof typeof SCRIPTS;

export type SaturatedFacts = Readonly<
  Record<
    | 'saturatedPerSecond'
    | 'saturatedP50Ms'
    | 'saturatedP99Ms'
    | 'serverCpuUs'
    | 'databaseCpuUs'
    | 'generatorCpuUs',
    number
  >
>;

export interface SaturationResult {
  readonly result: DecisionsResult;
  readonly facts: SaturatedFacts;
  readonly network: NetworkFigures;
}

/** Runs the job and measures throughput. CPU time per decision includes the warm-up. */
export async function measureSaturation(
  job: DecisionsJob,
  servers: readonly ServerProcess[],
  databases?: LoadDatabases,
  generator: DecisionsGenerator = 'paced',
): Promise<SaturationResult> {
  const cpuMs = (): number => servers.reduce((sum, server) => sum + server.usage().cpuMs, 0);
  const databaseCpuMs = (): number => databases?.cpuMs() ?? 0;
  const statementsBefore = statementsSent();
  const serverBefore = cpuMs();
  const databaseBefore = databaseCpuMs();
  const result = await requestDecisions(job, SCRIPTS[generator]);
  const row = rowsOf(result).find(({ kind }) => kind === ALL_KINDS);
  const usOfEach = (ms: number): number => (ms * 1000) / result.answered;
  const statements = statementsSent() - statementsBefore;
  return {
    result,
    network: networkFigures(statements / result.answered, row?.p50Ms ?? Number.NaN),
    facts: {
      saturatedPerSecond: ((row?.answered ?? 0) * 1000) / result.elapsedMs,
      saturatedP50Ms: row?.p50Ms ?? Number.NaN,
      saturatedP99Ms: row?.p99Ms ?? Number.NaN,
      serverCpuUs: usOfEach(cpuMs() - serverBefore),
      databaseCpuUs: usOfEach(databaseCpuMs() - databaseBefore),
      generatorCpuUs: usOfEach(result.generatorCpuMs),
    },
  };
}

function requestDecisions(job: DecisionsJob, script: string): Promise<DecisionsResult> {
  return runJob<DecisionsJob, DecisionsResult>({
    script,
    job,
    withinMs: job.warmUpMs + job.durationMs + JOB_GRACE_MS,
  });
}

export function rowsOf({ kinds }: DecisionsResult): ReturnType<KindTally['rows']> {
  const tally = new KindTally();
  tally.merge(kinds);
  return tally.rows();
}
