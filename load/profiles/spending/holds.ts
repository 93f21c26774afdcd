/**
 * Holds and usage for one subject at maximum rate, so every request contends for the same row. The
 * conventional baseline is Fastify with one statement per request. Each server's final count must
 * match its responses.
 */

import type { LoadOptions } from '../../harness/options.js';
import { cpuRatio, type Measured, rateRatio } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import {
  HALOS,
  type LoadReport,
  mandatoryVerdicts,
  reportOf,
  type Verdict,
  verdict,
} from '../../report/report.js';
import { BudgetServers } from '../../servers/budget-servers.js';

/** Records per request, as `report` in `halos/gateway` batches them under load. */
const RECORDS = 100;
/** Holds per request, as `hold` batches the calls of one event-loop iteration under load. */
const HOLDS = 10;

export async function runHolds(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const servers = await BudgetServers.start(options, context);
  const job = { requestKind: 'hold', subjects: 1, records: 1 } as const;
  const one = await servers.halos(HALOS, job);
  const each = { ...job, requestKind: 'holds', records: HOLDS } as const;
  const many = { ...one, name: `batches of ${HOLDS}`, job: each };
  const targets = [one, many, ...(await servers.fastify(job))];
  const measured = await servers.measure(targets);
  const miscounted = await servers.miscounted(targets);
  const [halos, batches, fastify] = measured as [Measured, Measured, Measured?];
  return reportOf(options, context, servers.databases, {
    measured,
    facts: factsOf(halos, batches, fastify, HOLDS),
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('uncounted holds', miscounted, ['at most', 0, ''], true),
      ...rateVerdicts('holds/s / one UPDATE each', halos, fastify, 10),
    ],
  });
}

/** Compares one record per request on both servers, then batches as gateways send them. */
export async function runUsage(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const servers = await BudgetServers.start(options, context);
  const job = { requestKind: 'usage', subjects: 1, records: 1 } as const;
  const one = await servers.halos(HALOS, job);
  const many = { ...one, name: `batches of ${RECORDS}`, job: { ...job, records: RECORDS } };
  const targets = [one, many, ...(await servers.fastify(job))];
  const measured = await servers.measure(targets);
  const miscounted = await servers.miscounted(targets);
  const [halos, batches, fastify] = measured as [Measured, Measured, Measured?];
  return reportOf(options, context, servers.databases, {
    measured,
    facts: factsOf(halos, batches, fastify, RECORDS),
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('uncounted records', miscounted, ['at most', 0, ''], true),
      ...rateVerdicts('records/s / one upsert per record', halos, fastify, 5),
    ],
  });
}

function factsOf(
  halos: Measured,
  batches: Measured,
  fastify: Measured | undefined,
  batchSize: number,
): Record<string, number> {
  const batchedPerSecond = batches.requestsPerSecond * batchSize;
  if (fastify === undefined) return { batchedPerSecond };
  return {
    ...compareWithFastify(halos, fastify),
    batchedPerSecond,
    batchedOfFastify: rateRatio(batches, fastify) * batchSize,
  };
}

/** The throughput target relative to Fastify. Empty in a run without that baseline. */
export function rateVerdicts(
  what: string,
  halos: Measured,
  fastify: Measured | undefined,
  limit: number,
): Verdict[] {
  if (fastify === undefined) return [];
  return [verdict(what, rateRatio(halos, fastify), ['at least', limit, ' times'])];
}

export function compareWithFastify(halos: Measured, fastify: Measured): Record<string, number> {
  return {
    fastifyPerSecond: fastify.requestsPerSecond,
    ofFastify: rateRatio(halos, fastify),
    fastifyCpuOfHalos: cpuRatio(fastify, halos),
  };
}
