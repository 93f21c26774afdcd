/**
 * `halo-shadow` job reservations at maximum rate, all contending for one budget's row. The baseline
 * is one `UPDATE … WHERE` per job. Each server's final count must match its responses.
 */

import { chooseFront } from '#http/front/choose-front.js';
import type { LoadOptions } from '../../harness/options.js';
import type { Measured } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import {
  HALOS,
  type LoadReport,
  mandatoryVerdicts,
  reportOf,
  verdict,
} from '../../report/report.js';
import { BudgetServers } from '../../servers/budget-servers.js';
import { compareWithFastify, rateVerdicts } from './holds.js';

export async function runShadowReserve(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const servers = await BudgetServers.start(options, context);
  const update = await servers.fastify({ requestKind: 'hold', subjects: 1, records: 1 });
  const targets = [await servers.shadow(HALOS), ...update];
  const measured = await servers.measure(targets);
  const miscounted = await servers.miscounted(targets);
  const [shadow, fastify] = measured as [Measured, Measured?];
  return reportOf(options, context, servers.databases, {
    measured,
    // halo-shadow does not log its front end, and selects it in the same way.
    front: chooseFront('auto').kind,
    facts: fastify === undefined ? {} : compareWithFastify(shadow, fastify),
    verdicts: [
      ...mandatoryVerdicts(measured),
      verdict('uncounted reservations', miscounted, ['at most', 0, ''], true),
      ...rateVerdicts('reservations/s / one UPDATE each', shadow, fastify, 10),
    ],
  });
}
