/** One subject's usage across budgets, such as on a user's or team's screen. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Budget } from '../../api/types.js';
import { Card, Named } from '../../components/layout.js';
import { View } from '../../components/view.js';
import { period } from '../../text/format.js';
import { Difference } from '../spend/difference.js';
import { explain } from './explain.js';
import { budgetHref } from './feature.js';
import { Meter } from './meter.js';
import { subjectKind } from './subject-kind.js';

function Line(props: { budget: Budget; subject: string; kind: string }): VNode {
  const { budget, subject, kind } = props;
  const usage = useResource(explain(budget.name, subject));
  // Only a gateway's configuration can make this a subject of such a budget.
  const isUncertain = subjectKind(budget) === undefined && usage.data?.used === 0;
  const note = isUncertain ? `, if a gateway charges this ${kind} to it` : '';
  return (
    <li>
      <Named sub={period(budget.period) + note}>
        <a href={budgetHref(budget.name, subject)}>{budget.name}</a>
      </Named>
      <View of={usage}>
        {(data) => (
          <>
            <Meter of={data} unit={budget.unit} alertAt={budget.alertAt} />
            {subjectKind(budget) === kind && (
              <Difference budget={budget} usage={data} filter={{ [kind]: subject }} />
            )}
          </>
        )}
      </View>
    </li>
  );
}

/** Shows nothing if no budget can apply to the subject. */
export function SubjectSpend({
  subject,
  kind,
}: {
  readonly subject: string;
  readonly kind: string;
}): VNode | null {
  const all = useResource(api('GET /api/v1/budgets')).data?.items ?? [];
  const ofKind = all.filter((budget) => subjectKind(budget) === kind);
  // A budget of unknown kind can have any subject, so it is the fallback.
  const isCovered = ofKind.length > 0 && (kind === 'user' || kind === 'team');
  const budgets = isCovered ? ofKind : [...ofKind, ...all.filter((one) => !subjectKind(one))];
  if (budgets.length === 0) return null;
  return (
    <Card title="Budget usage">
      <ul class="list">
        {budgets.map((budget) => (
          <Line key={budget.name} budget={budget} subject={subject} kind={kind} />
        ))}
      </ul>
    </Card>
  );
}
