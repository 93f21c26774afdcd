/** A budget's total and its top subjects, for the overview and the list of budgets. */

import type { VNode } from 'preact';
import type { Budget, Overview } from '../../api/types.js';
import { Card, Empty, Named } from '../../components/layout.js';
import { amount, counted, period } from '../../text/format.js';
import { budgetHref } from './feature.js';
import { Meter } from './meter.js';
import { subjectNoun } from './subject-kind.js';
import { SubjectLink } from './subject-link.js';

/** Such as `$50.00 per month for each user, on claude-*`. */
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

export function BudgetSummaries({ spend }: { readonly spend: Overview['spend'] }): VNode {
  return (
    <div class="columns">
      {spend.map(({ budget, used, subjects, activeSubjects = subjects, top }) => (
        <Card
          key={budget.name}
          title={budget.name}
          note={noteOf(budget)}
          actions={
            <a href={budgetHref(budget.name)} aria-label={`Open ${budget.name}`}>
              Open
            </a>
          }
        >
          {used === 0 ? (
            <Empty title="No usage in this period" />
          ) : (
            <>
              <p class="total">
                <strong class="figure">{amount(used, budget.unit)}</strong>{' '}
                <span class="muted">
                  {budget.per === 'prompt' ? 'in their costliest recent prompts' : 'this period'}
                  {budget.per !== 'all' && `, by ${counted(activeSubjects, subjectNoun(budget))}`}
                </span>
              </p>
              <ul class="list ranking">
                {top
                  .filter((usage) => usage.used > 0)
                  .map((usage) => (
                    <li key={usage.subject}>
                      <Named>
                        <SubjectLink budget={budget} subject={usage.subject} label={usage.label} />
                      </Named>
                      <Meter of={usage} unit={budget.unit} alertAt={budget.alertAt} />
                    </li>
                  ))}
              </ul>
            </>
          )}
        </Card>
      ))}
    </div>
  );
}
