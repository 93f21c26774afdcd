/** Administrative changes for one subject: limit overrides and usage adjustments. */
import { refused } from '../../../../runtime/problem.js';
import { actTime } from '../../../../writes/audit-event-kinds.js';
import type { AdjustUsage, LimitOverride, SetLimit, SubjectView } from '../contract.js';
import { type BudgetsDraft, found } from '../draft.js';
import { budgetProblems } from '../problems.js';

/** The same limit again changes nothing. Throws `budget_unknown`, `limit_already_expired`. */
export function setLimit(draft: BudgetsDraft, asked: SetLimit): SubjectView {
  const { unit, known } = draft;
  const { limit, untilMs = null, by } = asked;
  const { budget, subject } = found(known, asked);
  if (untilMs !== null && untilMs <= unit.nowMs) {
    throw refused(budgetProblems.limit_already_expired);
  }
  const row = draft.row(budget.name, subject);
  const replaced = row.ownLimit(budget);
  if (replaced?.limit !== limit || replaced.untilMs !== untilMs) {
    const reason = unit.evidence.mask('reason', asked.reason);
    unit.evidence.record({
      kind: 'budget.limit-set',
      by,
      data: {
        budget: budget.name,
        subject,
        limit,
        until: actTime(untilMs ?? undefined),
        reason: asked.reason,
        replaced: replacedLimit(replaced),
      },
    });
    row.limitTo({ limit, untilMs, reason, by: by.id, atMs: unit.nowMs }, budget);
  }
  return draft.use(budget, subject).view();
}

/** Removes covered overrides too, so that the budget's default applies. */
export function removeLimit(
  draft: BudgetsDraft,
  asked: Pick<SetLimit, 'budget' | 'subject' | 'by'>,
): SubjectView {
  const { budget, subject } = found(draft.known, asked);
  const row = draft.row(budget.name, subject);
  const removed = replacedLimit(row.ownLimit(budget));
  if (removed !== null) {
    draft.unit.evidence.record({
      kind: 'budget.limit-removed',
      by: asked.by,
      data: { budget: budget.name, subject, limit: budget.limit, removed },
    });
    row.limitTo(undefined, budget);
  }
  return draft.use(budget, subject).view();
}

/** A negative amount lowers slots from the newest on, none below 0. */
export function adjustUse(
  draft: BudgetsDraft,
  asked: AdjustUsage,
): { readonly applied: number; readonly used: number } {
  const { unit, known } = draft;
  const { budget, subject } = found(known, asked);
  const use = draft.use(budget, subject);
  const before = use.used;
  const applied = Math.min(Math.max(asked.amount, -before), Number.MAX_SAFE_INTEGER - before);
  unit.evidence.record({
    kind: 'budget.adjusted',
    by: asked.by,
    data: {
      budget: budget.name,
      subject,
      amount: asked.amount,
      applied,
      used: before + applied,
      reason: asked.reason,
    },
  });
  if (applied < 0) use.lower(-applied);
  else use.add(applied, unit.nowMs);
  draft.history.add(budget, subject, 'adjusted', applied, unit.nowMs);
  return { applied, used: use.used };
}

function replacedLimit(
  own: LimitOverride | undefined,
): { limit: number; until: string | null } | null {
  return own === undefined ? null : { limit: own.limit, until: actTime(own.untilMs ?? undefined) };
}
