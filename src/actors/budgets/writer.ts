/** Working state of one write batch: each row is read once and written once. */

import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import type { Followed } from '#runtime/streams/followed.js';
import { documentName } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { type GatewaysState, requireLiveGateway } from '../gateways/views/state.js';
import { alertOnce } from './alerts.js';
import type { BudgetUsage } from './budget-usage.js';
import type { BudgetCaller, BudgetSubject } from './contract.js';
import { FinishedIds } from './finished-ids.js';
import { HistoryDraft } from './history.js';
import { HoldRows } from './hold-rows.js';
import { budgetProblems } from './problems.js';
import type { Budget } from './settings.js';
import { UsageRow, usageKey } from './state.js';

export type KnownBudgets = ReadonlyMap<string, Budget>;

/** Normalizes a subject for its budget. Whitespace is always trimmed, as it is in URL paths. */
export function canonicalSubject({ subjects }: Budget, subject: string): string {
  return subjects === 'user' ? canonicalUser(subject) : subject.trim();
}

/**
 * The spellings under which a hold may have charged the subject. The budget may have gained or lost
 * `subjects: user` since the hold was created.
 */
export function chargedSubjects(
  known: KnownBudgets,
  { budget: name, subject }: BudgetSubject,
): readonly string[] {
  const budget = known.get(name);
  const now = budget === undefined ? canonicalUser(subject) : canonicalSubject(budget, subject);
  const plain = subject.trim();
  return now === plain ? [plain] : [plain, now];
}

/** Looks up the budget and normalizes the subject. Throws `budget_unknown`. */
export function resolveSubject(
  known: KnownBudgets,
  { budget: name, subject }: BudgetSubject,
): { readonly budget: Budget; readonly subject: string } {
  const budget = known.get(name);
  if (budget === undefined)
    throw problemError(
      budgetProblems.budget_unknown,
      `The active policy defines no budget ${name}.`,
    );
  return { budget, subject: canonicalSubject(budget, subject) };
}

/** Throws `token_unknown` if the caller's gateway token is not valid for that gateway. */
export function validateCaller(
  state: Followed<GatewaysState>,
  { gateway = '', gatewayToken }: Partial<BudgetCaller>,
  nowMs: number,
): void {
  if (gatewayToken !== undefined) requireLiveGateway(state, gateway, gatewayToken, nowMs);
}

export class BudgetsDraft {
  readonly holds: HoldRows;
  readonly finished: FinishedIds;
  readonly history = new HistoryDraft();
  private readonly rows = new Map<string, { budget: string; use: UsageRow }>();
  private readonly uses = new Map<UsageRow, BudgetUsage>();
  /** The largest amount that each subject was denied in this batch. */
  private readonly denied = new Map<BudgetUsage, number>();

  /** `known` must be the snapshot that selected the batch's rows, since only those are locked. */
  constructor(
    readonly unit: OpenUnitOfWork,
    readonly known: KnownBudgets,
    private readonly gateways: Followed<GatewaysState>,
  ) {
    this.finished = new FinishedIds(unit);
    this.holds = new HoldRows(unit, this.finished);
  }

  requireCaller(caller: BudgetCaller): void {
    validateCaller(this.gateways, caller, this.unit.nowMs);
  }

  /** The subject's usage row. Works without a budget definition. */
  row(budget: string, subject: string): UsageRow {
    const key = usageKey(budget, subject);
    const name = documentName(key);
    let row = this.rows.get(name);
    if (row === undefined) {
      row = { budget, use: new UsageRow(subject, this.unit.document(key), this.unit.nowMs) };
      this.rows.set(name, row);
    }
    return row.use;
  }

  /** The subject's usage under the budget's definition. `subject` must be canonical. */
  use(budget: Budget, subject: string): BudgetUsage {
    const row = this.row(budget.name, subject);
    let use = this.uses.get(row);
    if (use === undefined) {
      use = row.of(budget);
      this.uses.set(row, use);
    }
    return use;
  }

  recordDenial(use: BudgetUsage, amount: number): void {
    this.denied.set(use, Math.max(amount, this.denied.get(use) ?? 0));
    use.renew();
  }

  /** Ends the batch: records due alerts and writes the changed rows. */
  finish(): void {
    const { evidence } = this.unit;
    evidence.recordAll(
      [...this.uses.values()].flatMap((use) => alertOnce(use, this.denied.get(use))),
    );
    this.putChanged();
  }

  putChanged(): void {
    this.holds.putChanged();
    this.finished.putChanged();
    this.history.write(this.unit);
    for (const { budget, use } of this.rows.values()) {
      if (!use.isChanged) continue;
      const key = usageKey(budget, use.subject);
      if (use.isEmpty) {
        this.unit.deleteDocument(key);
        continue;
      }
      const { body, expiresAtMs } = use.stored();
      this.unit.putDocument(key, body, expiresAtMs);
    }
  }
}
