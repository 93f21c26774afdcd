/**
 * Implements `halo budget purge`: deletes the counters of idle subjects in a budget that never
 * resets (`period: total`). It does not consult the policy, which may no longer have the budget.
 */
import type { PurgeCounters, PurgedCounters } from '../contract.js';
import type { BudgetWriter } from '../writer.js';

/**
 * Purges the idle subjects among those given. The result includes the last one examined, so that a
 * retry gets the same cursor.
 */
export function purgeCounters(writer: BudgetWriter, request: PurgeCounters): PurgedCounters {
  const { budget, subjects, idleDays, reason, by } = request;
  const purged = subjects.filter((subject) => writer.row(budget, subject).purge(idleDays));
  const first = purged[0];
  const last = purged.at(-1);
  const kept = subjects.length - purged.length;
  const result = { purged: purged.length, kept, last: subjects.at(-1) ?? '' };
  if (first === undefined || last === undefined) return result;
  writer.unit.evidence.record({
    kind: 'budget.purged',
    by,
    data: { budget, idleDays, purged: purged.length, first, last, reason },
  });
  return result;
}
