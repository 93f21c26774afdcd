import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Budget } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { Card, Named } from '../../components/layout.js';
import { amount, period } from '../../text/format.js';
import { changeTeamLimit, createTeamBudget } from '../budgets/edits.js';

const SCOPES: readonly Budget['per'][] = ['team', 'user', 'prompt'];

function Limit({ budget, team }: { readonly budget: Budget; readonly team: string }): VNode {
  const own = budget.teamLimits?.find((one) => one.team === team);
  const whom = budget.per === 'team' ? 'the whole team' : 'each member';
  return (
    <li>
      <Named
        sub={`${own ? 'This team’s own limit' : 'The default'} in the budget “${budget.name}”`}
      >
        {`${amount((own ?? budget).limit, budget.unit)} ${period(budget.period)} for ${whom}`}
      </Named>
      <ActionButton needs="admin" action={changeTeamLimit(budget, team)}>
        Change
      </ActionButton>
    </li>
  );
}

/** The budgets in which a team can have a limit of its own. */
export function Limits({ team }: { readonly team: string }): VNode | null {
  const all = useResource(api('GET /api/v1/budgets')).data?.items;
  if (all === undefined) return null;
  const add = !all.some(({ per, unit }) => per === 'team' && unit === 'microusd') && (
    <ActionButton needs="admin" action={createTeamBudget(team, all)}>
      Add a team budget
    </ActionButton>
  );
  return (
    <Card title="Limits" actions={add}>
      <ul class="list">
        {all
          .filter(({ per }) => SCOPES.includes(per))
          .map((budget) => (
            <Limit key={budget.name} budget={budget} team={team} />
          ))}
      </ul>
    </Card>
  );
}
