/**
 * Compares each candidate model with production by cost, latency and response length, over the
 * stored pairs of responses. It reads only their summaries, so it needs no encryption key.
 *
 * A pair is production's response to one request, with one candidate's response to the same
 * request.
 */
import { type Column, tableText } from '#command-line/program/console.js';
import { fixedDollars, MICROUSD_PER_DOLLAR } from '#runtime/text/dollars.js';
import type { Side } from './pair.js';
import type { FoundPair } from './stored-pairs.js';

/** The statistics of one side. A figure is null if no pair has it. */
export interface Measured {
  /** Mean cost per call, in microusd. */
  readonly cost: number | null;
  readonly latencyMs: { readonly p50: number; readonly p95: number } | null;
  /** Mean response length. */
  readonly characters: number | null;
}

export interface Compared {
  readonly candidate: string;
  /** The candidate's model. Null for pairs that earlier releases stored. */
  readonly model: string | null;
  readonly pairs: number;
  /** Calls without a usable response, by reason. The figures of both sides exclude them. */
  readonly failed: Readonly<Record<string, number>>;
  /** What those calls cost together, in microusd. */
  readonly failedCost: number;
  /** The most recent reason that the provider gave. */
  readonly lastCause?: string;
  readonly answers: Measured;
  /** Production's statistics on the same requests. */
  readonly production: Measured;
}

/** Aggregates pairs one at a time, without retaining them. */
export class Comparison {
  private readonly rows = new Map<string, Tally>();

  add({ summary }: FoundPair): void {
    const { candidate, model = null, failure, cause, answer, production } = summary;
    const key = JSON.stringify([candidate, model]);
    const tally = this.rows.getOrInsertComputed(key, () => {
      const sides = { answers: new SideSamples(), production: new SideSamples() };
      return { candidate, model, pairs: 0, failed: {}, failedCost: 0, ...sides };
    });
    tally.pairs += 1;
    if (failure === undefined) {
      tally.answers.add(answer);
      tally.production.add(production);
      return;
    }
    tally.failed[failure] = (tally.failed[failure] ?? 0) + 1;
    tally.failedCost += answer.cost ?? 0;
    if (cause !== undefined) tally.lastCause = cause;
  }

  /** Sorted by candidate; the models of one candidate are in order of first use. */
  result(): Compared[] {
    return [...this.rows.values()]
      .sort(
        (one, other) =>
          Number(one.candidate > other.candidate) - Number(one.candidate < other.candidate),
      )
      .map(({ failed, answers, production, ...rest }) => ({
        ...rest,
        failed: { ...failed },
        answers: answers.measured(),
        production: production.measured(),
      }));
  }
}

interface Tally extends Pick<Compared, 'candidate' | 'model'> {
  pairs: number;
  readonly failed: Record<string, number>;
  failedCost: number;
  lastCause?: string;
  readonly answers: SideSamples;
  readonly production: SideSamples;
}

/** Collects the figures of one side: the candidate's responses, or production's. */
class SideSamples {
  private readonly costs: number[] = [];
  private readonly latencies: number[] = [];
  private readonly lengths: number[] = [];

  add({ cost, latencyMs, characters }: Side): void {
    if (cost !== null) this.costs.push(cost);
    this.latencies.push(latencyMs);
    if (characters !== null) this.lengths.push(characters);
  }

  measured(): Measured {
    const sorted = this.latencies.sort((one, other) => one - other);
    const at = (part: number): number => sorted[Math.ceil(sorted.length * part) - 1] ?? 0;
    const latencyMs = sorted.length === 0 ? null : { p50: at(0.5), p95: at(0.95) };
    return { cost: mean(this.costs), latencyMs, characters: mean(this.lengths) };
  }
}

function mean(values: readonly number[]): number | null {
  if (values.length === 0) return null;
  return Math.round(values.reduce((sum, value) => sum + value, 0) / values.length);
}

const THOUSAND_CALLS = 1_000;

function both(heading: string, show: (side: Measured) => string): Column<Compared>[] {
  return [
    { heading, value: ({ answers }) => show(answers) },
    { heading: 'PRODUCTION', value: ({ production }) => show(production) },
  ];
}

const COLUMNS: readonly Column<Compared>[] = [
  { heading: 'CANDIDATE', value: ({ candidate }) => candidate },
  { heading: 'PAIRS', value: ({ pairs }) => String(pairs) },
  {
    heading: 'FAILED',
    value: ({ failed }) => String(Object.values(failed).reduce((sum, count) => sum + count, 0)),
  },
  ...both('$/1000 CALLS', ({ cost }) =>
    cost === null ? '-' : ((cost * THOUSAND_CALLS) / MICROUSD_PER_DOLLAR).toFixed(3),
  ),
  ...both('MEDIAN', ({ latencyMs }) => (latencyMs === null ? '-' : `${latencyMs.p50} ms`)),
  ...both('LENGTH', ({ characters }) => (characters === null ? '-' : String(characters))),
  { heading: 'MODEL', value: ({ model }) => model ?? '-' },
];

export function comparisonText(compared: readonly Compared[]): string {
  if (compared.length === 0) return 'No pairs yet.\n';
  const failures = compared.flatMap(({ candidate, failed, failedCost, lastCause }) => {
    const counts = Object.entries(failed).map(([reason, count]) => `${reason} ${count}`);
    const cost = failedCost > 0 ? `; cost ${fixedDollars(failedCost, 6)}` : '';
    const cause = lastCause === undefined ? '' : `; last cause: ${lastCause}`;
    return counts.length === 0 ? [] : `${candidate} failed: ${counts.join(', ')}${cost}${cause}\n`;
  });
  return `${tableText(COLUMNS, compared)}${failures.join('')}`;
}
