/**
 * Applies a batch of gateways' reports on a run. A report has one process's cumulative totals for
 * one reporter (a group of units). It replaces that process's row, and adds the difference to the
 * reporter's totals, so a lost, repeated or reordered report changes nothing in the end.
 *
 * A "run" is one period of measurement of an experiment or a rollout. It has two "arms": the
 * current value and the candidate. Units (sessions or devices) are hashed into the 64 reporters.
 */

import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import type { Followed } from '#runtime/streams/followed.js';
import type { DocumentKey } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { budgetProblems } from '../budgets/problems.js';
import { requireLiveGateway } from '../gateways/views/state.js';
import type { AsGateway, Trial } from '../releases/contract.js';
import { merged, NOTHING_OBSERVED, type Observed } from '../releases/observed.js';
import {
  observedKey,
  rowCountKey,
  rowKey,
  sharedRowsKey,
  totalsKey,
} from '../releases/report-rows.js';
import type { MetricSpec } from '../releases/settings.js';
import type { Arm, Totals } from '../releases/verdict.js';
import type { ReleasesState } from '../releases/views/state.js';
import type { Observe, Report, ReportedArm } from './contract.js';
import { reportProblems } from './problems.js';
import { NO_SHARED_ROWS, placeOf, type Row, type SharedRows, withRow } from './shared-rows.js';

/**
 * The most individual rows per run: about 150 processes with 64 reporters. Later ones share rows.
 */
export const ROWS_MAX = 10_000;

/** Returns the four documents that a report locks: its row, totals, row count and shared rows. */
export function rowsOf({
  run,
  reporter,
  gateway,
  instance,
}: Report): [DocumentKey, DocumentKey, DocumentKey, DocumentKey] {
  const shared = sharedRowsKey(run, reporter, placeOf(gateway, instance).document);
  const individual = rowKey(run, reporter, gateway, instance);
  return [individual, totalsKey(run, reporter), rowCountKey(run), shared];
}

/** Collects the changes of a batch, to write each document once. */
export class ReportsDraft {
  private readonly changed = new Map<string, readonly [DocumentKey, unknown]>();

  constructor(
    private readonly state: Followed<ReleasesState>,
    private readonly unit: OpenUnitOfWork,
  ) {}

  /** Applies a report. Returns false if the same or a higher sequence is already stored. */
  put(report: Report): boolean {
    const trial = this.trialOf(report);
    const current = armOf(report.current, trial.metrics);
    const candidate = armOf(report.candidate, trial.metrics);
    const [ownRow, totalsRow, countRow, sharedRow] = rowsOf(report);
    const row = { sequence: report.sequence, current, candidate };
    const rows = this.get<number>(countRow) ?? 0;
    const shared = this.get<SharedRows>(sharedRow) ?? NO_SHARED_ROWS;
    const { process } = placeOf(report.gateway, report.instance);
    const individual = this.get<Row>(ownRow);
    const before = individual ?? shared.rows.find((one) => one.process === process);
    if (before !== undefined && before.sequence >= row.sequence) return false;
    if (before === undefined && this.unit.fill >= 1) throw problemError(budgetProblems.store_full);
    if (individual !== undefined || rows < ROWS_MAX) {
      if (individual === undefined) this.set(countRow, rows + 1);
      this.set(ownRow, row);
    } else {
      this.set(sharedRow, withRow(shared, process, row));
      // This process's row was evicted, so an unknown part of the report is already in the totals.
      // Store it only as the baseline for the next report.
      if (shared.evicted.includes(process)) return true;
    }
    const totals = this.get<Totals>(totalsRow);
    this.set(totalsRow, {
      current: replaced(totals?.current, before?.current, current),
      candidate: replaced(totals?.candidate, before?.candidate, candidate),
    });
    return true;
  }

  /** Merges a report of the users for whom the candidate worked or failed. False for a repeat. */
  observe(input: Observe): boolean {
    this.trialOf(input);
    const key = observedKey(input.run);
    const stored = this.get<Observed>(key);
    if (stored === undefined && this.unit.fill >= 1) throw problemError(budgetProblems.store_full);
    const gateway = this.state.gateways.byId.get(input.gateway)?.name ?? input.gateway;
    const after = merged(stored ?? NOTHING_OBSERVED, { ...input, gateway }, this.unit.nowMs);
    if (after !== stored) this.set(key, after);
    return after !== stored;
  }

  finish(): void {
    for (const [key, value] of this.changed.values())
      this.unit.putDocument(key, JSON.stringify(value), null);
  }

  private trialOf({ gateway, gatewayToken, run }: AsGateway & { readonly run: string }): Trial {
    const { state, unit } = this;
    if (gatewayToken !== undefined)
      requireLiveGateway(state.gateways, gateway, gatewayToken, unit.nowMs);
    const trial = state.byActiveRun.get(run);
    if (trial === undefined) throw problemError(reportProblems.run_over);
    return trial;
  }

  private get<Value>(key: DocumentKey): Value | undefined {
    const changed = this.changed.get(key.id);
    if (changed !== undefined) return changed[1] as Value;
    const body = this.unit.document(key);
    return body === undefined ? undefined : (fromJson(body) as Value);
  }

  private set(key: DocumentKey, value: unknown): void {
    this.changed.set(key.id, [key, value]);
  }
}

/** Orders an arm's sums like the run's metrics. It ignores others, and throws if one is missing. */
function armOf({ count, sums }: ReportedArm, metrics: readonly MetricSpec[]): Arm {
  const missing = metrics.find(({ name }) => !Object.hasOwn(sums, name));
  if (missing !== undefined)
    throw problemError(reportProblems.metric_missing, `Both arms need a sum for ${missing.name}.`);
  return { count, sums: metrics.map(({ name }) => sums[name] ?? 0) };
}

function replaced(total: Arm | undefined, before: Arm | undefined, after: Arm): Arm {
  return {
    count: (total?.count ?? 0) - (before?.count ?? 0) + after.count,
    sums: after.sums.map((sum, at) => (total?.sums[at] ?? 0) - (before?.sums[at] ?? 0) + sum),
  };
}
