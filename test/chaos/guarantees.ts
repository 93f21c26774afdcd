/** The guarantees that `halo chaos` checks, and their verdicts. Pure. */

/** In the order in which they are printed. */
export const GUARANTEES = {
  'only the leader exports': 'a sink receives from one replica at a time: the holder of its lease',
  'lease terms do not overlap': 'no term starts before the previous one has expired',
  'stale leaders are fenced': 'a cursor fenced by a lease never moves backward',
  'fencing tokens increase': 'no term of a lease reuses an earlier fencing token',
  'leases fail over': 'another replica takes over within the lease duration plus one second',
  'audit appends resume': 'audit records are appended again within three seconds of a SIGKILL',
  'acknowledged writes persist': 'every acknowledged write is visible on every replica',
  'revocations are enforced':
    'no replica authenticates a revoked or killed device after the response',
  'every request gets a response': 'every request gets a valid response in time',
  'every audit record is exported': 'the sink receives every audit record, without gaps',
  'clock skew has no effect': 'clock skew affects no lease and no expiration',
  'no rollback is lost': 'its kill, pull request and notification survive the loss of the leader',
  'no pull request is duplicated': 'a rollback opens one pull request, under one event ID',
  'service recovers automatically':
    'every replica is ready, and serves reads and writes again after the fault',
  'the audit log verifies': 'halo-verify finds no gap, fork or loss in the database and outbox',
} as const;

export type Guarantee = keyof typeof GUARANTEES;

const JSON_KEYS: Partial<Record<string, string>> = {
  'only the leader exports': 'one leader acts',
  'lease terms do not overlap': 'a lease has one holder',
  'stale leaders are fenced': 'a deposed leader writes nothing',
  'fencing tokens increase': 'tokens grow',
  'leases fail over': 'the lease goes on',
  'audit appends resume': 'the chain goes on',
  'acknowledged writes persist': 'nothing answered is lost',
  'revocations are enforced': 'who is revoked stays out',
  'every request gets a response': 'every call is answered',
  'every audit record is exported': 'every record is forwarded',
  'clock skew has no effect': 'clocks of replicas judge nothing',
  'service recovers automatically': 'service is back by itself',
  'the audit log verifies': 'the chain verifies',
};

/** A guarantee's key in `--json` output, which scripts match and which never changes. */
export function jsonKeyOf(guarantee: string): string {
  return JSON_KEYS[guarantee] ?? guarantee;
}

export type Verdict = 'held' | 'broken' | 'inconclusive';

/** One test of a guarantee. `fault` describes the violation, if any. */
interface Entry {
  readonly guarantee: Guarantee;
  readonly where: string;
  readonly fault?: string;
}

/** An inconclusive result. Without `guarantee`, the fault was not injected and all are affected. */
interface Doubt {
  readonly guarantee?: Guarantee;
  readonly where: string;
  readonly why: string;
}

/** A duration measured against a time limit. */
export interface Timed {
  /** What was waited for, such as `a record after 7`. */
  readonly what: string;
  readonly tookMs: number;
  readonly withinMs: number;
  /** How much of that time the machine was stalled (see `stall-meter.ts`). */
  readonly stalledMs: number;
}

/** The final result for one guarantee. */
export interface GuaranteeResult {
  readonly guarantee: Guarantee;
  readonly verdict: Verdict;
  /** How often it was tested. */
  readonly tests: number;
  /** The violations, or why the result is inconclusive. */
  readonly reasons: readonly string[];
}

const REASONS_MAX = 5;

/** Collects the results of a scenario or a run. An untested guarantee is inconclusive. */
export class Findings {
  private readonly entries: Entry[] = [];
  private readonly doubts: Doubt[] = [];

  kept(guarantee: Guarantee, where: string): void {
    this.entries.push({ guarantee, where });
  }

  broken(guarantee: Guarantee, where: string, fault: string): void {
    this.entries.push({ guarantee, where, fault });
  }

  /** Records an apparent violation that the replicas may not have caused. */
  inconclusive(guarantee: Guarantee, where: string, why: string): void {
    this.doubts.push({ guarantee, where, why });
  }

  /** `kept` unless there is a fault. */
  tested(guarantee: Guarantee, where: string, fault: string | undefined): void {
    if (fault === undefined) this.kept(guarantee, where);
    else this.broken(guarantee, where, fault);
  }

  /** Records a time limit check. A miss that a machine stall can explain is inconclusive. */
  timed(guarantee: Guarantee, where: string, timed: Timed): void {
    const { what, tookMs, withinMs, stalledMs } = timed;
    const fault = `${what}: ${Math.round(tookMs)} ms`;
    if (tookMs <= withinMs) this.kept(guarantee, where);
    else if (tookMs - stalledMs > withinMs) this.broken(guarantee, where, fault);
    else this.inconclusive(guarantee, where, `${fault}, ${stallNote(stalledMs)}`);
  }

  /** The fault did not take effect, so a passing check proves nothing. */
  faultNotInjected(where: string, why: string): void {
    this.doubts.push({ where, why });
  }

  /** The reason to rerun the scenario. Undefined if it was conclusive or found a violation. */
  get doubt(): string | undefined {
    const isBroken = this.entries.some(({ fault }) => fault !== undefined);
    return isBroken ? undefined : this.doubts[0]?.why;
  }

  add({ entries, doubts }: Findings): void {
    this.entries.push(...entries);
    this.doubts.push(...doubts);
  }

  /** Computes the verdicts for the given guarantees, by default all. */
  results(
    guarantees: readonly Guarantee[] = Object.keys(GUARANTEES) as Guarantee[],
  ): GuaranteeResult[] {
    return guarantees.map((guarantee) => {
      const own = this.entries.filter((entry) => entry.guarantee === guarantee);
      const tests = own.length;
      const [verdict, reasons] = this.verdictOf(guarantee, own);
      return { guarantee, tests, verdict, reasons: reasons.slice(0, REASONS_MAX) };
    });
  }

  private verdictOf(guarantee: Guarantee, own: readonly Entry[]): [Verdict, string[]] {
    const faults = own.flatMap(({ where, fault }) =>
      fault === undefined ? [] : [`${where}: ${fault}`],
    );
    if (faults.length > 0) return ['broken', faults];
    const doubts = this.doubts
      .filter((doubt) => doubt.guarantee === undefined || doubt.guarantee === guarantee)
      .map(({ where, why }) => `${where}: ${why}`);
    if (doubts.length > 0) return ['inconclusive', doubts];
    return own.length > 0 ? ['held', []] : ['inconclusive', ['no scenario tested it']];
  }
}

/** The suffix that explains an inconclusive timing result. */
export function stallNote(forMs: number): string {
  return `including a machine stall of ${Math.round(forMs)} ms`;
}

/** 0 only if every checked guarantee held. */
export function exitCodeOf(results: readonly GuaranteeResult[]): 0 | 1 {
  return results.every(({ verdict }) => verdict === 'held') ? 0 : 1;
}

/** One line per guarantee, followed by its reasons. */
export function verdictText(results: readonly GuaranteeResult[]): string {
  const width = Math.max(...results.map(({ guarantee }) => guarantee.length));
  return results
    .flatMap(({ guarantee, verdict, tests, reasons }) => [
      `${guarantee.padEnd(width)}  ${verdict.padEnd(12)}  ${String(tests).padStart(4)} tests`,
      ...reasons.map((reason) => `  ${reason}`),
    ])
    .map((line) => `${line}\n`)
    .join('');
}
