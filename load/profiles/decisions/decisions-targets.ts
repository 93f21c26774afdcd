/** The verdicts of the decisions profile, and the search for the highest rate that meets them. */
import type { DecisionsResult } from '../../generators/decision-traffic.js';
import { isSmokeTest } from '../../harness/warm-up.js';
import { ALL_KINDS } from '../../report/kind-tally.js';
import {
  type KindMeasured,
  latencyVerdict,
  P95_LIMIT_MS,
  type Verdict,
  verdict,
} from '../../report/report.js';
import { rowsOf } from './decisions-saturated.js';

/** The search ends within a sixteenth of the rate that was missed. */
const SEARCH_STEPS = 4;
/** A pause of 200 ms delays about 2% of the requests in this time, so it cannot decide the p95. */
const VERDICT_SECONDS_MIN = 15;

/** How long each generator measures the p95 that decides a run. A smoke test stays short. */
export function verdictSeconds(durationSeconds: number): number {
  if (isSmokeTest(durationSeconds)) return durationSeconds;
  return Math.max(durationSeconds, VERDICT_SECONDS_MIN);
}

export interface DecisionRuns {
  readonly paced: DecisionsResult;
  readonly autocannon: DecisionsResult;
  /** Only their responses are checked. */
  readonly others: readonly DecisionsResult[];
  readonly missingFromLog: number;
}

export function totalOf(result: DecisionsResult): KindMeasured {
  return rowsOf(result).find(({ kind }) => kind === ALL_KINDS) as KindMeasured;
}

/** NaN without a measured response, so that no verdict on it is met. */
export function p95Of(result: DecisionsResult): number {
  const { answered, p95Ms } = totalOf(result);
  return answered === 0 ? Number.NaN : p95Ms;
}

export function holdsLimit(result: DecisionsResult): boolean {
  return result.wrong + result.broken === 0 && p95Of(result) < P95_LIMIT_MS;
}

export function decisionVerdicts(runs: DecisionRuns): Verdict[] {
  const { paced, autocannon, others, missingFromLog } = runs;
  const sum = (count: 'wrong' | 'broken'): number =>
    [paced, autocannon, ...others].reduce((total, result) => total + result[count], 0);
  return [
    verdict('responses', totalOf(paced).answered, ['at least', 1, ''], true),
    verdict('incorrect responses', sum('wrong'), ['at most', 0, ''], true),
    verdict('failed or timed out', sum('broken'), ['at most', 0, ''], true),
    verdict('decisions missing from the audit log', missingFromLog, ['at most', 0, ''], true),
    latencyVerdict('p95 with autocannon', p95Of(autocannon)),
    latencyVerdict('p95 at a steady rate', p95Of(paced)),
    verdict('p99 at a steady rate', totalOf(paced).p99Ms, ['below', 100, ' ms']),
  ];
}

/**
 * Bisects the rates below one that was missed. Returns 0 if none of those tried holds. A step is so
 * short that one pause fails it, so a rate counts as too high only after a second miss.
 */
export async function highestRate(
  missed: number,
  holds: (rate: number) => Promise<boolean>,
): Promise<number> {
  let low = 0;
  let high = missed;
  for (let step = 0; step < SEARCH_STEPS && high - low > 1; step += 1) {
    const rate = Math.round((low + high) / 2);
    if ((await holds(rate)) || (await holds(rate))) low = rate;
    else high = rate;
  }
  return low;
}
