/**
 * The verdict on a run: a sequential test, so it stays valid however often it is evaluated. Pure.
 * The formulas are in `docs/guides/experiments-and-rollouts.md`.
 *
 * Requests of one unit are correlated, so the variance is estimated between reporters, which are
 * independent groups of units, instead of between requests.
 */
import type { Interval, Verdict } from './contract.js';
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
/** Below this many expected candidate requests, small shares cause false rollbacks. */
const EXPECTED_MIN = 1_000;

/** `promote` means that every metric is acceptable; the caller applies the minimum duration. */
export function verdictOf(
  all: readonly Totals[],
  share: number,
  metrics: readonly MetricSpec[],
): Verdict {
  const reporters = all.filter(({ current, candidate }) => current.count + candidate.count > 0);
  const requests = {
    current: sum(reporters, ({ current }) => current.count),
    candidate: sum(reporters, ({ candidate }) => candidate.count),
  };
  const isSufficient =
    isSpread(reporters.map(({ current }) => current.count)) &&
    isSpread(reporters.map(({ candidate }) => candidate.count));
  const ratio = ratioOf(reporters, share);
  const intervals = isSufficient
    ? metrics.map((metric, index) => intervalOf(reporters, metric, index))
    : [];
  return { ...ruleFor(ratio, isSufficient, intervals), requests, ratio, intervals };
}

function ruleFor(
  ratio: Verdict['ratio'],
  isSufficient: boolean,
  intervals: readonly Interval[],
): Pick<Verdict, 'action' | 'reason'> {
  if (ratio === 'low') return { action: 'rollback', reason: 'ratio_low' };
  if (!isSufficient) return { action: 'hold', reason: 'insufficient_data' };
  if (intervals.some(({ status }) => status === 'worse')) {
    return { action: 'rollback', reason: 'metric_worse' };
  }
  if (ratio === 'high') return { action: 'hold', reason: 'ratio_high' };
  return intervals.every(({ status }) => status === 'acceptable')
    ? { action: 'promote', reason: 'acceptable' }
    : { action: 'hold', reason: 'undecided' };
}

function intervalOf(
  reporters: readonly Totals[],
  { name, tolerance, floor }: MetricSpec,
  index: number,
): Interval {
  const armOf = (arm: keyof Totals) => {
    const count = sum(reporters, (one) => one[arm].count);
    const mean = sum(reporters, (one) => one[arm].sums[index] ?? 0) / count;
    const residual = (one: Totals): number =>
      ((one[arm].sums[index] ?? 0) - mean * one[arm].count) / count;
    return { count, mean, residual };
  };
  const [current, candidate] = [armOf('current'), armOf('candidate')];
  const allowed = Math.max(tolerance * current.mean, floor);
  // A relative tolerance is itself estimated from the current arm.
  const weight = tolerance * current.mean > floor ? 1 + tolerance : 1;
  const variance =
    clustered(reporters.map((one) => candidate.residual(one) - weight * current.residual(one))) +
    current.count ** -2 +
    candidate.count ** -2;
  const width = bound(variance, 3 * allowed, METRIC_ALPHA);
  const difference = candidate.mean - current.mean;
  const [low, high] = [difference - width, difference + width];
  const status = low > allowed ? 'worse' : high < allowed ? 'acceptable' : 'undecided';
  const means = { current: current.mean, candidate: candidate.mean };
  return { metric: name, ...means, low, high, tolerance: allowed, status };
}

/** Detects missing reports, such as those of a candidate that crashes before it reports. */
function ratioOf(reporters: readonly Totals[], share: number): Verdict['ratio'] {
  const pooled = ({ current, candidate }: Totals): number => current.count + candidate.count;
  const total = sum(reporters, pooled);
  if (!isSpread(reporters.map(pooled)) || share * total < EXPECTED_MIN) return 'unknown';
  const residuals = reporters.map((one) => (one.candidate.count - share * pooled(one)) / total);
  const excess = sum(residuals, (one) => one);
  const width = bound(clustered(residuals) + total ** -2, share / 10, RATIO_ALPHA);
  return excess < -width ? 'low' : excess > width ? 'high' : 'ok';
}

/** Half the width of a confidence sequence that is tightest for effects of about `scale`. */
function bound(variance: number, scale: number, alpha: number): number {
  const r = scale ** 2 / variance;
  return Math.sqrt(((variance * (1 + r)) / r) * (Math.log1p(r) + 2 * Math.log(1 / alpha)));
}

function clustered(residuals: readonly number[]): number {
  const { length } = residuals;
  return (length / (length - 1)) * sum(residuals, (one) => one ** 2);
}

function isSpread(counts: readonly number[]): boolean {
  const total = sum(counts, (one) => one);
  return total > 0 && total ** 2 / sum(counts, (one) => one ** 2) >= REPORTERS_MIN;
}

function sum<Item>(items: readonly Item[], value: (item: Item) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}
