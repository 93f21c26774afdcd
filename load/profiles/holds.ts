/**
 * Holds and usage for one subject at maximum rate, so every request contends for the same row. The
 * conventional baseline is Fastify with one statement per request. Each server's final count must
 * match its responses.
 */

import type { LoadOptions } from '../harness/options.js';
import { cpuRatio, type Measured, rateRatio } from '../harness/rounds.js';
import type { RunContext } from '../harness/run-context.js';
import { HALOS, type LoadReport, mandatoryVerdicts, reportOf, verdict } from '../report/report.js';
import { BudgetServers } from '../servers/budget-servers.js';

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
  const targets = [one, many, await servers.fastify(job)];
  const measured = await servers.measure(targets);
  const miscounted = await servers.miscounted(targets);
  const [halos, batches, fastify] = measured as [Measured, Measured, Measured];
  const ofFastify = rateRatio(halos, fastify);
  return reportOf(options, context, servers.databases, {
    measured,
    facts: {
      ...compareWithFastify(halos, fastify),
      batchedPerSecond: batches.requestsPerSecond * HOLDS,
      batchedOfFastify: rateRatio(batches, fastify) * HOLDS,
    },
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('uncounted holds', miscounted, ['at most', 0, ''], true),
      verdict('holds/s / one UPDATE each', ofFastify, ['at least', 10, ' times']),
    ],
  });
}

/** Compares one record per request on both servers, then batches as gateways send them. */
export async function runUsage(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const servers = await BudgetServers.start(options, context);
  const job = { requestKind: 'usage', subjects: 1, records: 1 } as const;
  const one = await servers.halos(HALOS, job);
  const many = { ...one, name: `batches of ${RECORDS}`, job: { ...job, records: RECORDS } };
  const targets = [one, many, await servers.fastify(job)];
  const measured = await servers.measure(targets);
  const miscounted = await servers.miscounted(targets);
  const [halos, batches, fastify] = measured as [Measured, Measured, Measured];
  const ofFastify = rateRatio(halos, fastify);
  return reportOf(options, context, servers.databases, {
    measured,
    facts: {
      ...compareWithFastify(halos, fastify),
      batchedPerSecond: batches.requestsPerSecond * RECORDS,
      batchedOfFastify: rateRatio(batches, fastify) * RECORDS,
    },
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('uncounted records', miscounted, ['at most', 0, ''], true),
      verdict('records/s / one upsert per record', ofFastify, ['at least', 5, ' times']),
    ],
  });
}

function compareWithFastify(halos: Measured, fastify: Measured): Record<string, number> {
  return {
    fastifyPerSecond: fastify.requestsPerSecond,
    ofFastify: rateRatio(halos, fastify),
    fastifyCpuOfHalos: cpuRatio(fastify, halos),
  };
}
