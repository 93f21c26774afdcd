/** Working state of one write batch: each row is read once and written once. */

import { canonicalUser } from '../../../policy/request/user-name.js';
import { refused } from '../../../runtime/problem.js';
import { documentName } from '../../../storage/store.js';
import type { OpenUnitOfWork } from '../../../writes/unit-of-work.js';
import { type GatewaysState, requireLiveGateway } from '../../control/gateways/state.js';
import { alertOnce } from './alerts.js';
import type { BudgetCaller, BudgetSubject } from './contract.js';
import { FinishedIds } from './finished-ids.js';
import { HistoryDraft } from './history.js';
import { HoldRows } from './hold-rows.js';
import { budgetProblems } from './problems.js';
import type { Budget } from './settings.js';
import { type BudgetUse, Use, useKey } from './state.js';

/** The budgets that there are, by their names. */
export type KnownBudgets = ReadonlyMap<string, Budget>;

/** A subject as its budget spells it. Paths of the API have no white space around a name either. */
export function canonicalSubject({ subjects }: Budget, subject: string): string {
  return subjects === 'user' ? canonicalUser(subject) : subject.trim();
}

/**
 * As whom a hold may have charged the subject. Since then `budgets.yaml` may have got
 * `subjects: user` for the budget, or have lost it.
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

/** The budget and the subject in it. Throws `budget_unknown`. */
export function found(
  known: KnownBudgets,
  { budget: name, subject }: BudgetSubject,
): { readonly budget: Budget; readonly subject: string } {
  const budget = known.get(name);
  if (budget === undefined) throw refused(budgetProblems.budget_unknown);
  return { budget, subject: canonicalSubject(budget, subject) };
}

/** Throws `token_unknown` if the caller claims to be a gateway that is not registered. */
export function validateCaller(
  state: GatewaysState,
  { gateway = '', gatewayToken }: Partial<BudgetCaller>,
  nowMs: number,
): void {
  if (gatewayToken !== undefined) requireLiveGateway(state, gateway, gatewayToken, nowMs);
}

/** The rows of one batch. */
export class BudgetsDraft {
  readonly holds: HoldRows;
  readonly finished: FinishedIds;
  readonly history = new HistoryDraft();
  private readonly rows = new Map<string, { budget: string; use: Use }>();
  private readonly uses = new Map<Use, BudgetUse>();
  /** The largest amount that each subject was denied in this batch. */
  private readonly refused = new Map<BudgetUse, number>();

  /** `known` as when the batch said which rows it needs: others are not locked. */
  constructor(
    readonly unit: OpenUnitOfWork,
    readonly known: KnownBudgets,
    private readonly gateways: GatewaysState,
  ) {
    this.finished = new FinishedIds(unit);
    this.holds = new HoldRows(unit, this.finished);
  }

  /** Throws `token_unknown` if the caller claims to be a gateway that is not registered. */
  requireCaller(asking: BudgetCaller): void {
    validateCaller(this.gateways, asking, this.unit.nowMs);
  }

  /** The subject's use, whatever is known of the budget. */
  row(budget: string, subject: string): Use {
    const key = useKey(budget, subject);
    const name = documentName(key);
    let row = this.rows.get(name);
    if (row === undefined) {
      row = { budget, use: new Use(subject, this.unit.document(key), this.unit.nowMs) };
      this.rows.set(name, row);
    }
    return row.use;
  }

  /** The use as its budget counts it. `subject` is canonical. */
  use(budget: Budget, subject: string): BudgetUse {
    const row = this.row(budget.name, subject);
    let use = this.uses.get(row);
    if (use === undefined) {
      use = row.of(budget);
      this.uses.set(row, use);
    }
    return use;
  }

  refuse(use: BudgetUse, amount: number): void {
    this.refused.set(use, Math.max(amount, this.refused.get(use) ?? 0));
    use.renew();
  }

  /** When all is decided: what has to be told, and the rows that changed. */
  finish(): void {
    const { evidence } = this.unit;
    evidence.recordAll(
      [...this.uses.values()].flatMap((use) => alertOnce(use, this.refused.get(use))),
    );
    this.putChanged();
  }

  /** The rows that changed. */
  putChanged(): void {
    this.holds.putChanged();
    this.finished.putChanged();
    this.history.write(this.unit);
    for (const { budget, use } of this.rows.values()) {
      if (!use.isChanged) continue;
      const key = useKey(budget, use.subject);
      if (use.isEmpty) {
        this.unit.deleteDocument(key);
        continue;
      }
      const { body, expiresAtMs } = use.stored();
      this.unit.putDocument(key, body, expiresAtMs);
    }
  }
}
