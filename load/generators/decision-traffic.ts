/**
 * The requests of a decisions run and the checks of their responses, for both of its generators.
 * One fifth of the requests require human approval. The ref of each response is kept, because every
 * decision must appear in the audit log afterward.
 */

import { randomBytes } from 'node:crypto';
import { type DecisionInput, type DecisionKind, DIALECTS } from '../data/decision-dialects.js';
import { type KindSamples, KindTally } from '../report/kind-tally.js';
import { seededFractions } from '../report/statistics.js';
import type { Stall } from './stalls.js';

export interface DecisionsJob {
  readonly urls: readonly string[];
  readonly dialect: keyof typeof DIALECTS;
  readonly gatewayToken: string;
  /** Total over all servers. */
  readonly connections: number;
  /** If omitted, each connection sends its next request immediately after a response. */
  readonly ratePerSecond?: number;
  readonly warmUpMs: number;
  readonly durationMs: number;
  readonly seed: number;
}

export interface DecisionsResult {
  /** Latencies by expected decision, excluding the warm-up. */
  readonly kinds: KindSamples;
  /** Correct responses, including the warm-up. */
  readonly answered: number;
  /** The audit ref of each correct response, if the server returns one. */
  readonly refs: readonly string[];
  readonly wrong: number;
  readonly firstWrong: string;
  readonly broken: number;
  readonly lateP99Ms: number;
  /** Only the paced generator records them. */
  readonly stalls?: readonly Stall[];
  readonly generatorCpuMs: number;
  readonly elapsedMs: number;
}

/** A request kind: its expected decision and its cumulative share of all requests. */
interface Kind {
  readonly kind: DecisionKind;
  readonly upTo: number;
  readonly differs: Partial<DecisionInput>;
}

const KINDS: readonly Kind[] = [
  { kind: 'allow', upTo: 0.7, differs: {} },
  { kind: 'needs_approval', upTo: 0.9, differs: { amount: 500 } },
  { kind: 'deny', upTo: 1, differs: { tool: 'wipe' } },
];
/** Distinct agents and tools, as in a mid-sized fleet. */
const NAMES = 1_000;
const REF = /"ref":"(ev_[0-9a-f-]{36})"/;

export class DecisionTraffic {
  readonly dialect;
  sent = 0;
  private readonly tally = new KindTally();
  private readonly refs: string[] = [];
  private readonly counts = { answered: 0, wrong: 0, firstWrong: '', broken: 0 };
  private readonly fraction: () => number;
  /** Jobs share their seed, so this keeps a job from repeating the requests of an earlier one. */
  private readonly run = `run-${randomBytes(4).toString('hex')}`;
  private readonly cpuBefore = process.cpuUsage();

  constructor(private readonly job: DecisionsJob) {
    this.dialect = DIALECTS[job.dialect];
    this.fraction = seededFractions(job.seed);
  }

  next(): { readonly kind: DecisionKind; readonly body: string } {
    const n = this.sent;
    this.sent += 1;
    const drawn = this.fraction();
    const { kind, differs } = KINDS.find(({ upTo }) => drawn < upTo) ?? (KINDS[0] as Kind);
    const usual = {
      agent: `a${n % NAMES}`,
      tool: `t${n % NAMES}`,
      amount: 5,
      env: `${this.run}-${n}`,
    };
    return { kind, body: JSON.stringify(this.dialect.body({ ...usual, ...differs })) };
  }

  /** Status 0 is a broken connection. Without `latencyMs`, the response is only checked. */
  check(kind: DecisionKind, status: number, body: string, latencyMs: number | undefined): void {
    const { counts } = this;
    const ref = REF.exec(body)?.[1];
    const isRecorded = ref !== undefined || this.job.dialect !== 'halos';
    if (status === 200 && isRecorded && this.dialect.isRight(kind, body)) {
      counts.answered += 1;
      if (ref !== undefined) this.refs.push(ref);
      if (latencyMs !== undefined) this.tally.record(kind, latencyMs);
    } else if (status === 0) counts.broken += 1;
    else {
      counts.wrong += 1;
      counts.firstWrong ||= `${kind}: ${status} ${body}`;
    }
  }

  /** `lost` counts the requests that got no response. */
  result(elapsedMs: number, lost: number, lateP99Ms = Number.NaN): DecisionsResult {
    const { user, system } = process.cpuUsage(this.cpuBefore);
    return {
      ...this.counts,
      broken: this.counts.broken + lost,
      kinds: this.tally.samples(),
      refs: this.refs,
      lateP99Ms,
      generatorCpuMs: (user + system) / 1000,
      elapsedMs,
    };
  }
}
