/**
 * A batch of reports. Each replaces its row and adds the difference to its reporter's totals, so a
 * lost, repeated or reordered report changes nothing in the end.
 */
import { refused } from '../../../runtime/problem.js';
import type { DocumentKey } from '../../../storage/store.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import { budgetProblems } from '../../spending/budgets/problems.js';
import { requireLiveGateway } from '../gateways/state.js';
import { rowCountKey, rowKey, totalsKey } from '../releases/report-rows.js';
import type { MetricSpec } from '../releases/settings.js';
import type { ReleasesState } from '../releases/state.js';
import type { Arm, Totals } from '../releases/verdict.js';
import type { Report, ReportedArm } from './contract.js';
import { reportProblems } from './problems.js';

/** About 150 gateway processes, counting restarts, that each serve all 64 reporters. */
export const ROWS_MAX = 10_000;

export function rowsOf({
  run,
  reporter,
  gateway,
  instance,
}: Report): [DocumentKey, DocumentKey, DocumentKey] {
  return [rowKey(run, reporter, gateway, instance), totalsKey(run, reporter), rowCountKey(run)];
}

/** Collects the changes of a batch, to write each document once. */
export class ReportsDraft {
  private readonly changed = new Map<string, readonly [DocumentKey, unknown]>();

  constructor(
    private readonly state: ReleasesState,
    private readonly unit: OpenUnitOfWork,
  ) {}

  /** Returns false if the same or a higher sequence is already stored. */
  put(report: Report): boolean {
    const { state, unit } = this;
    const { gateway, gatewayToken, sequence } = report;
    if (gatewayToken !== undefined)
      requireLiveGateway(state.gateways, gateway, gatewayToken, unit.nowMs);
    const trial = state.byActiveRun.get(report.run);
    if (trial === undefined) throw refused(reportProblems.run_over);
    const [current, candidate] = [
      armOf(report.current, trial.metrics),
      armOf(report.candidate, trial.metrics),
    ];
    const [row, totalsRow, countRow] = rowsOf(report);
    const before = this.get<Totals & { sequence: number }>(row);
    if (before !== undefined && before.sequence >= sequence) return false;
    if (before === undefined) {
      const rows = this.get<number>(countRow) ?? 0;
      if (rows >= ROWS_MAX) throw refused(reportProblems.report_limit_reached);
      if (unit.fill >= 1) throw refused(budgetProblems.store_full);
      this.set(countRow, rows + 1);
    }
    const totals = this.get<Totals>(totalsRow);
    this.set(row, { sequence, current, candidate });
    this.set(totalsRow, {
      current: replaced(totals?.current, before?.current, current),
      candidate: replaced(totals?.candidate, before?.candidate, candidate),
    });
    return true;
  }

  finish(): void {
    for (const [key, value] of this.changed.values())
      this.unit.putDocument(key, JSON.stringify(value), null);
  }

  private get<Value>(key: DocumentKey): Value | undefined {
    const changed = this.changed.get(key.id);
    if (changed !== undefined) return changed[1] as Value;
    const body = this.unit.document(key);
    return body === undefined ? undefined : (JSON.parse(body) as Value);
  }

  private set(key: DocumentKey, value: unknown): void {
    this.changed.set(key.id, [key, value]);
  }
}

/** Sums of metrics that the run does not measure are ignored. */
function armOf({ count, sums }: ReportedArm, metrics: readonly MetricSpec[]): Arm {
  const missing = metrics.find(({ name }) => !Object.hasOwn(sums, name));
  if (missing !== undefined)
    throw refused(reportProblems.metric_missing, `Both arms need a sum for ${missing.name}.`);
  return { count, sums: metrics.map(({ name }) => sums[name] ?? 0) };
}

function replaced(total: Arm | undefined, before: Arm | undefined, after: Arm): Arm {
  return {
    count: (total?.count ?? 0) - (before?.count ?? 0) + after.count,
    sums: after.sums.map((sum, at) => (total?.sums[at] ?? 0) - (before?.sums[at] ?? 0) + sum),
  };
}
