/** The columns of the budget list: each budget's terms, total usage and top subject. */

import type { VNode } from 'preact';
import type { Budget, Overview } from '../../api/types.js';
import { Named } from '../../components/layout.js';
import type { Column } from '../../components/table.js';
import { amount, counted, period } from '../../text/format.js';
import { budgetHref } from './feature.js';
import { Meter } from './meter.js';
import { subjectNoun } from './subject-kind.js';
import { SubjectLink } from './subject-link.js';

/** Describes a budget, such as `$50.00 per month for each user, on claude-*`. */
export function termsOf(budget: Budget): string {
  const { limit, unit, per, models } = budget;
  const whom = per === 'all' ? 'shared by all callers' : `for each ${subjectNoun(budget)}`;
  const scope = models ? `, on ${models.join(', ')}` : '';
  return `${amount(limit, unit)} ${period(budget.period)} ${whom}${scope}`;
}

function noteOf(budget: Budget): string {
  const count = budget.teamLimits?.length;
  return termsOf(budget) + (count ? ` · ${counted(count, 'team limit')}` : '');
}

type Summary = Overview['spend'][number];

function Total({ budget, used, subjects, activeSubjects = subjects }: Summary): VNode {
  if (used === 0) return <span class="muted">No usage</span>;
  const by = budget.per !== 'all' && `by ${counted(activeSubjects, subjectNoun(budget))}`;
  const note = budget.per === 'prompt' ? 'in the costliest recent prompts' : by;
  return <Named sub={note}>{amount(used, budget.unit)}</Named>;
}

function Highest({ budget, top: [usage] }: Summary): VNode | null {
  if (usage === undefined || usage.used === 0) return null;
  return (
    <>
      <SubjectLink budget={budget} subject={usage.subject} label={usage.label} />
      <Meter of={usage} unit={budget.unit} alertAt={budget.alertAt} />
    </>
  );
}

export const BUDGET_COLUMNS: readonly Column<Summary>[] = [
  [
    'Budget',
    ({ budget }) => (
      <Named sub={noteOf(budget)}>
        <a href={budgetHref(budget.name)}>{budget.name}</a>
      </Named>
    ),
  ],
  ['This period', (summary) => <Total {...summary} />],
  ['Highest usage', (summary) => <Highest {...summary} />, 'usage'],
];
