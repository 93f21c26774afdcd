/**
 * `halo-shadow` job reservations at maximum rate, all contending for one budget's row. The baseline
 * is one `UPDATE … WHERE` per job. Each server's final count must match its responses.
 */

import type { LoadOptions } from '../harness/options.js';
import { cpuRatio, type Measured, rateRatio } from '../harness/rounds.js';
import type { RunContext } from '../harness/run-context.js';
import { HALOS, type LoadReport, mandatoryVerdicts, reportOf, verdict } from '../report/report.js';
import { BudgetServers } from '../servers/budget-servers.js';

export async function runShadowReserve(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const servers = await BudgetServers.start(options, context);
  const update = await servers.fastify({ requestKind: 'hold', subjects: 1, records: 1 });
  const targets = [await servers.shadow(HALOS), update];
  const measured = await servers.measure(targets);
  const miscounted = await servers.miscounted(targets);
  const [shadow, fastify] = measured as [Measured, Measured];
  const ofFastify = rateRatio(shadow, fastify);
  return reportOf(options, context, servers.databases, {
    measured,
    facts: {
      fastifyPerSecond: fastify.requestsPerSecond,
      ofFastify,
      fastifyCpuOfHalos: cpuRatio(fastify, shadow),
    },
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('uncounted reservations', miscounted, ['at most', 0, ''], true),
      verdict('reservations/s / one UPDATE each', ofFastify, ['at least', 10, ' times']),
    ],
  });
}
