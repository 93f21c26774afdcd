/** The teams of `teams.yaml`. */

import type { VNode } from 'preact';
import { mapped, useResource } from '../../api/resource.js';
import type { Team } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { Badge, Card, Empty, Facts, Named, Page, Tags } from '../../components/layout.js';
import { List } from '../../components/list.js';
import type { Column, Listed } from '../../components/table.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { Activity } from '../audit/activity.js';
import { SubjectSpend } from '../budgets/spend.js';
import { KillToggle } from '../kill-list/toggle.js';
import { TeamLink } from '../links.js';
import { PendingEdits } from '../policy/pending-edits.js';
import { Usage } from '../spend/usage.js';
import { changeTeam, createTeam, removeTeam } from './edits.js';
import { Limits } from './limits.js';

const statusBadge = ({ killed }: Team): VNode => (
  <Badge tone={killed ? 'danger' : 'ok'}>{killed ? 'Killed' : 'Active'}</Badge>
);

const COLUMNS: readonly Column<Team>[] = [
  [
    'Team',
    ({ name }) => (
      <Named>
        <TeamLink team={name} />
      </Named>
    ),
  ],
  ['Status', statusBadge],
  ['Groups', ({ groups }) => <Tags names={groups} />],
  ['Users', ({ users }) => <Tags names={users} />],
  ['Agents', ({ agents }) => <Tags names={agents} />],
  ['Actions', ({ name }) => <KillToggle kind="team" id={name} />, 'actions'],
];

export function TeamList(): VNode {
  const empty = (
    <Empty icon="team" title="No teams yet">
      A team shares budgets, models and kills.
    </Empty>
  );
  return (
    <Page
      title="Teams"
      lead="A caller can be in several teams. The first of them in teams.yaml pays."
      actions={
        <ActionButton needs="admin" look="primary" action={createTeam()}>
          Create a team
        </ActionButton>
      }
    >
      <PendingEdits files={['teams.yaml']} />
      <Card>
        <List
          of={useResource<Listed<Team>>('/teams')}
          sorts={{ Team: ({ name }) => name, Status: ({ killed }) => Number(killed) }}
          search={{
            placeholder: 'Team, group or member',
            textsOf: ({ name, groups, users, agents }) => [name, ...groups, ...users, ...agents],
          }}
          label="Teams"
          columns={COLUMNS}
          keyOf={({ name }) => name}
          empty={empty}
        />
      </Card>
    </Page>
  );
}

function Members({ team }: { readonly team: Team }): VNode {
  const { groups, users, agents, leads = [], models } = team;
  return (
    <div class="pad">
      <Facts
        of={{
          Groups: <Tags names={groups} />,
          Users: <Tags names={users} />,
          Agents: <Tags names={agents} />,
          Leads: <Tags names={leads} />,
          Models: models ? <Tags names={models} /> : 'All',
        }}
      />
    </div>
  );
}

export function OneTeam({ params: { name = '' } }: { readonly params: Params }): VNode {
  const all = useResource<Listed<Team>>('/teams');
  const found = mapped(all, ({ items }) => items.filter((one) => one.name === name));
  const team = found.data?.[0];
  const missing = <Empty icon="search" title="teams.yaml has no team with this name" />;
  return (
    <Page
      title={name}
      back={['Teams', '/console/teams']}
      badge={team && statusBadge(team)}
      actions={
        team && (
          <>
            <ActionButton needs="admin" action={changeTeam(team)}>
              Edit
            </ActionButton>
            <ActionButton needs="admin" action={removeTeam(team)}>
              Remove
            </ActionButton>
            <KillToggle kind="team" id={name} />
          </>
        )
      }
    >
      <PendingEdits files={['teams.yaml', 'budgets.yaml']} />
      <Card>
        <View of={found}>{() => (team ? <Members team={team} /> : missing)}</View>
      </Card>
      {team && <Limits team={name} />}
      {team && <SubjectSpend subject={name} kind="team" />}
      <Usage scope={{ filter: { team: name } }} by="user" />
      <Activity filter={{ target: name }} />
    </Page>
  );
}
