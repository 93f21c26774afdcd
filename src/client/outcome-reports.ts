/**
 * Accumulates outcomes and reports them. Reports are cumulative, so a lost one is made up for by
 * the next, and memory stays at 64 rows per run however long a server is unreachable.
 */
import type { ServerCalls } from './server-calls.js';

const CALL_TIMEOUT_MS = 5_000;
/** Lets the server commit several reports together, without a burst of connections. */
const CONCURRENCY = 8;

interface Arm {
  count: number;
  readonly sums: Record<string, number>;
}

interface Row {
  readonly run: string;
  readonly reporter: number;
  readonly instance: string;
  readonly arms: { readonly current: Arm; readonly candidate: Arm };
  /** The number of outcomes that the server has acknowledged. */
  reported: number;
}

export class OutcomeReports {
  private readonly rows = new Map<string, Row>();
  private flushing = Promise.resolve(true);

  constructor(
    private readonly calls: ServerCalls,
    /**
     * Each row gets its own instance ID, so a row that restarts at zero never replaces an old one.
     */
    private readonly newInstance: () => string,
    /** Called after each flush that sent something; with undefined if it succeeded. */
    private readonly onResult: (problem: string | undefined) => void,
  ) {}

  add(
    { run, reporter, arm }: Pick<Row, 'run' | 'reporter'> & { readonly arm: keyof Row['arms'] },
    metrics: readonly string[],
    outcome: Readonly<Record<string, number>>,
  ): void {
    const key = `${run}/${reporter}`;
    let row = this.rows.get(key);
    if (row === undefined) {
      const empty = (): Arm => ({
        count: 0,
        sums: Object.fromEntries(metrics.map((name) => [name, 0])),
      });
      const arms = { current: empty(), candidate: empty() };
      row = { run, reporter, instance: this.newInstance(), arms, reported: 0 };
      this.rows.set(key, row);
    }
    const { sums } = row.arms[arm];
    row.arms[arm].count += 1;
    for (const name of metrics) sums[name] = (sums[name] ?? 0) + (outcome[name] ?? 0);
  }

  /** Drops the rows of runs that have ended. */
  keepOnly(runs: ReadonlySet<string>): void {
    for (const [key, { run }] of this.rows) if (!runs.has(run)) this.rows.delete(key);
  }

  /**
   * Sends the rows that changed, after any flush in progress. Resolves with whether all arrived.
   */
  flush(): Promise<boolean> {
    const send = (): Promise<boolean> => this.sendChanged();
    this.flushing = this.flushing.then(send, send);
    return this.flushing;
  }

  private async sendChanged(): Promise<boolean> {
    const changed = [...this.rows.values()].filter((row) => totalOf(row) > row.reported);
    if (changed.length === 0) return true;
    let problem: string | undefined;
    const work = async (): Promise<void> => {
      for (let row = changed.pop(); row !== undefined; row = changed.pop()) {
        const failure = await this.send(row);
        problem ??= failure?.why;
        if (failure?.affectsAll) changed.length = 0;
      }
    };
    await Promise.all(Array.from({ length: CONCURRENCY }, work));
    this.onResult(problem && `outcomes cannot be reported: ${problem}`);
    return problem === undefined;
  }

  private async send(row: Row): Promise<{ why: string; affectsAll: boolean } | undefined> {
    const { run, reporter, instance, arms } = row;
    const sequence = totalOf(row);
    const result = await this.calls.call(
      'PUT',
      `/api/v1/reports/${encodeURIComponent(run)}/${reporter}`,
      {
        body: JSON.stringify({ instance, sequence, arms }),
        withinMs: CALL_TIMEOUT_MS,
        isValidBody: ({ applied }) => typeof applied === 'boolean',
      },
    );
    if (result.isAway) return { why: result.reason, affectsAll: true };
    const { code } = result.body;
    if (result.status !== 200 && code !== 'run_over') {
      return {
        why: `the server returned ${String(code)}`,
        affectsAll: ![409, 422].includes(result.status),
      };
    }
    row.reported = sequence;
    return undefined;
  }
}

function totalOf({ arms }: Row): number {
  return arms.current.count + arms.candidate.count;
}
