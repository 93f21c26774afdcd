/** The teams of `teams.yaml`. They can be killed here, but are edited only in that file. */

import type { VNode } from 'preact';
import { mapped, useResource } from '../../api/resource.js';
import type { Team } from '../../api/types.js';
import { Badge, Card, Code, Empty, Facts, Named, Page, Tags } from '../../components/layout.js';
import { List } from '../../components/list.js';
import type { Column, Listed } from '../../components/table.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { Activity } from '../audit/activity.js';
import { SubjectSpend } from '../budgets/spend.js';
import { KillToggle } from '../kill-list/toggle.js';
import { TeamLink } from '../links.js';
import { Usage } from '../spend/usage.js';

const EXAMPLE = `teams:
  - name: payments
    groups: [okta-payments]
    users: [ann@example.com]
    agents: [release-bot]`;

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
  ['Members of the groups', ({ groups }) => <Tags names={groups} />],
  ['Further users', ({ users }) => <Tags names={users} />],
  ['Agents', ({ agents }) => <Tags names={agents} />],
  ['Actions', ({ name }) => <KillToggle kind="team" id={name} />, 'actions'],
];

export function TeamList(): VNode {
  const empty = (
    <>
      <Empty icon="team" title="No teams yet">
        Add this file to the policy directory. Halos loads it without a restart.
      </Empty>
      <div class="pad">
        <Code label="teams.yaml" text={EXAMPLE} />
      </div>
    </>
  );
  return (
    <Page
      title="Teams"
      lead="A caller can be in several teams. The first of them in teams.yaml pays."
    >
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

function Members({ team: { groups, users, agents, leads = [] } }: { readonly team: Team }): VNode {
  return (
    <div class="pad">
      <Facts
        of={{
          'Members of the groups': <Tags names={groups} />,
          'Further users': <Tags names={users} />,
          Agents: <Tags names={agents} />,
          Leads: <Tags names={leads} />,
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
      actions={team && <KillToggle kind="team" id={name} />}
    >
      <Card>
        <View of={found}>{() => (team ? <Members team={team} /> : missing)}</View>
      </Card>
      {team && <SubjectSpend subject={name} kind="team" />}
      <Usage scope={{ filter: { team: name } }} by="user" />
      <Activity filter={{ target: name }} />
    </Page>
  );
}
