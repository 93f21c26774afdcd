/**
 * Decides whether to roll back, hold or promote a run's candidate. For each metric, it compares the
 * means of the two arms (current and candidate), and bounds the increase with a confidence
 * sequence: an interval that stays valid however often it is evaluated. An interval wholly above
 * the allowed increase is `worse`, and one wholly below it is `acceptable`. Pure. The formulas are
 * in `docs/integrations/rollouts.md`.
 *
 * Requests of one unit (a session or a device) are correlated, so the variance is estimated between
 * reporters, which are independent groups of units, instead of between requests.
 */

import { REPORTERS } from '#client/releases/assignment.js';
import type { Interval, Verdict } from './contract.js';
import { explanationOf } from './explanation.js';
import { gapTexts, NOTHING_OBSERVED, type Observed, obviousFailure } from './observed.js';
import type { MetricSpec } from './settings.js';

/** One arm of one reporter. `sums` are in the order of the run's metrics. */
export interface Arm {
  readonly count: number;
  readonly sums: readonly number[];
}

/** One reporter's totals for a run. */
export interface Totals {
  readonly current: Arm;
  readonly candidate: Arm;
}

const METRIC_ALPHA = 0.05;
const RATIO_ALPHA = 0.001;
/** With fewer effective reporters, the variance estimate is unreliable. */
const REPORTERS_MIN = 20;
/** With fewer expected candidate requests, the ratio check would cause false rollbacks. */
const EXPECTED_MIN = 1_000;
/** Without intervals, a step needs this much in each arm to show that it does no harm. */
const STEP_REQUESTS_MIN = 100;
const STEP_REPORTERS_MIN = 3;
/** Standard errors above the allowed increase that make a metric suspect (a few % by chance). */
const SUSPECT_DEVIATIONS = 1.8;
/** An error rate from this value to 1 is an outage, during which similar arms prove nothing. */
const OUTAGE_RATE = 0.9;
/** A verdict that needs more than this many times the traffic so far is out of reach. */
const GROWTH_MAX = 10_000;

/** One metric's means. Its interval is valid only if both arms have enough reporters. */
interface Estimate {
  readonly interval: Interval;
  readonly variance: number;
  readonly isSuspect: boolean;
}

/**
 * Returns the verdict of the first rule that applies. `promote` means that every metric is
 * acceptable; the caller applies the minimum duration.
 */
export function verdictOf(
  all: readonly Totals[],
  share: number,
  metrics: readonly MetricSpec[],
  observed: Observed = NOTHING_OBSERVED,
): Verdict {
  const reporters = all.filter(({ current, candidate }) => current.count + candidate.count > 0);
  const current = reporters.map((one) => one.current.count).filter(Boolean);
  const candidate = reporters.map((one) => one.candidate.count).filter(Boolean);
  const requests = { current: sum(current, Number), candidate: sum(candidate, Number) };
  const spread = Math.min(effective(current), effective(candidate));
  const isSufficient = spread >= REPORTERS_MIN;
  const isComparable =
    isSufficient ||
    (Math.min(requests.current, requests.candidate) >= STEP_REQUESTS_MIN &&
      Math.min(current.length, candidate.length) >= STEP_REPORTERS_MIN);
  const ratio = ratioOf(reporters, share);
  const estimates = isComparable ? metrics.map((one, at) => estimateOf(reporters, one, at)) : [];
  const intervals = isSufficient ? estimates.map(({ interval }) => interval) : [];
  const suspects = estimates.filter(({ isSuspect }) => isSuspect);
  const failure = obviousFailure(observed);
  const errors = estimates.find(({ interval }) => interval.metric === 'errors')?.interval.candidate;
  const isOutage = errors !== undefined && errors >= OUTAGE_RATE && errors <= 1;
  const rule = ((): Pick<Verdict, 'action' | 'reason'> => {
    if (failure !== undefined) return { action: 'rollback', reason: 'candidate_failing' };
    if (ratio === 'low') return { action: 'rollback', reason: 'ratio_low' };
    if (!isComparable) return { action: 'hold', reason: 'insufficient_data' };
    if (intervals.some(({ status }) => status === 'worse')) {
      return { action: 'rollback', reason: 'metric_worse' };
    }
    if (suspects.length > 0) return { action: 'hold', reason: 'probably_worse' };
    if (isOutage) return { action: 'hold', reason: 'insufficient_data' };
    if (ratio === 'high') return { action: 'hold', reason: 'ratio_high' };
    return isSufficient && intervals.every(({ status }) => status === 'acceptable')
      ? { action: 'promote', reason: 'acceptable' }
      : { action: 'hold', reason: 'undecided' };
  })();
  const growth = Math.max(growthToVerdict(estimates), REPORTERS_MIN / spread);
  const moreRequests =
    growth > GROWTH_MAX ? undefined : Math.ceil(requests.candidate * (growth - 1));
  const outlook = { suspects: suspects.map((one) => one.interval), moreRequests, isSufficient };
  const explanation = failure ?? explanationOf(rule.reason, { ...outlook, isOutage });
  const problems = gapTexts(observed);
  const notes = { ...(explanation && { explanation }), ...(problems.length > 0 && { problems }) };
  return { ...rule, requests, ratio, intervals, ...notes };
}

/** By what factor traffic must grow until one metric is worse, or all are acceptable. */
function growthToVerdict(estimates: readonly Estimate[]): number {
  const worse: number[] = [];
  const acceptable = [1];
  for (const { interval, variance } of estimates) {
    const excess = interval.candidate - interval.current - interval.tolerance;
    const widthAt = (growth: number): number =>
      bound(variance / growth, 3 * interval.tolerance, METRIC_ALPHA);
    let growth = 1;
    while (growth <= GROWTH_MAX && widthAt(growth) >= Math.abs(excess)) growth *= 1.1;
    (excess > 0 ? worse : acceptable).push(growth);
  }
  return worse.length > 0 ? Math.min(...worse) : Math.max(...acceptable);
}

function estimateOf(
  reporters: readonly Totals[],
  { name, tolerance, floor }: MetricSpec,
  index: number,
): Estimate {
  const armOf = (arm: keyof Totals) => {
    const count = sum(reporters, (one) => one[arm].count);
    const mean = sum(reporters, (one) => one[arm].sums[index] ?? 0) / count;
    const residual = (one: Totals): number =>
      ((one[arm].sums[index] ?? 0) - mean * one[arm].count) / count;
    return { count, mean, residual };
  };
  const current = armOf('current');
  const candidate = armOf('candidate');
  const allowed = Math.max(tolerance * current.mean, floor);
  // A relative tolerance is itself estimated from the current arm.
  const weight = tolerance * current.mean > floor ? 1 + tolerance : 1;
  const least = current.count ** -2 + candidate.count ** -2;
  const variance =
    clustered(reporters.map((one) => candidate.residual(one) - weight * current.residual(one))) +
    least;
  // The variance if the candidate varied only as much as the current value, so that a bad
  // candidate's high variance cannot hide its regression.
  const spread = effective(reporters.map((one) => one.current.count));
  const ofCurrent = sum(reporters, (one) => current.residual(one) ** 2) / (1 - 1 / spread);
  const ifEqual = ofCurrent * (1 + current.count / candidate.count) + least;
  const width = bound(variance, 3 * allowed, METRIC_ALPHA);
  const difference = candidate.mean - current.mean;
  const low = difference - width;
  const high = difference + width;
  const status = low > allowed ? 'worse' : high < allowed ? 'acceptable' : 'undecided';
  const means = { current: current.mean, candidate: candidate.mean };
  return {
    interval: { metric: name, ...means, low, high, tolerance: allowed, status },
    variance,
    isSuspect: difference - allowed > SUSPECT_DEVIATIONS * Math.sqrt(ifEqual),
  };
}

/** Detects missing reports, such as those of a candidate that crashes before it reports. */
function ratioOf(reporters: readonly Totals[], share: number): Verdict['ratio'] {
  const pooled = ({ current, candidate }: Totals): number => current.count + candidate.count;
  const total = sum(reporters, pooled);
  if (effective(reporters.map(pooled)) < REPORTERS_MIN || share * total < EXPECTED_MIN)
    return 'unknown';
  const residuals = reporters.map((one) => (one.candidate.count - share * pooled(one)) / total);
  const excess = sum(residuals, (one) => one);
  // With a few heavy units, a small share may include none of them, which the residuals cannot
  // show. So the variance has a lower bound from the sum of the units' squared weights, which is
  // estimated from how unevenly the reporters are loaded.
  const unevenness = sum(reporters, (one) => (pooled(one) / total) ** 2) - 1 / REPORTERS;
  const variance = Math.max(clustered(residuals), share * (1 - share) * unevenness);
  const width = bound(variance + total ** -2, share / 10, RATIO_ALPHA);
  return excess < -width ? 'low' : excess > width ? 'high' : 'ok';
}

/** Half the width of a confidence sequence that is tightest for effects of about `scale`. */
function bound(variance: number, scale: number, alpha: number): number {
  const r = scale ** 2 / variance;
  return Math.sqrt(((variance * (1 + r)) / r) * (Math.log1p(r) + 2 * Math.log(1 / alpha)));
}

/** Estimates a variance from one residual per reporter, corrected for their number. */
function clustered(residuals: readonly number[]): number {
  const { length } = residuals;
  return (length / (length - 1)) * sum(residuals, (one) => one ** 2);
}

/** The effective sample size: the number of equally loaded reporters with the same information. */
function effective(counts: readonly number[]): number {
  return counts.length === 0 ? 0 : sum(counts, Number) ** 2 / sum(counts, (one) => one ** 2);
}

function sum<Item>(items: readonly Item[], value: (item: Item) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}
