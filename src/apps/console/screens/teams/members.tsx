/** The Members tab of a team's page: who is in the team and why, and which team pays for them. */

import type { VNode } from 'preact';
import type { Team, TeamMember } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { Badge, Card, Empty, Named } from '../../components/layout.js';
import { List } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { counted, sentenceCase } from '../../text/format.js';
import { TeamLink, UserLink } from '../links.js';
import { addPeople, removeMember } from './edits.js';

const STATES = {
  active: ['ok', 'Active'],
  unseen: ['warning', 'Not seen yet'],
  killed: ['danger', 'Killed'],
  deprovisioned: ['neutral', 'Deprovisioned'],
} as const;

function whyOf({ user, listedAs, groups }: TeamMember): string {
  const reasons = [
    ...listedAs.map((name) => (name === user ? 'listed by name' : `listed as ${name}`)),
    ...groups.map((group) => `in the group ${group}`),
  ].join(', and ');
  return sentenceCase(reasons.charAt(0)) + reasons.slice(1);
}

function columnsOf({ name, leads = [] }: Team): Column<TeamMember>[] {
  return [
    [
      'Member',
      ({ user }) => (
        <Named sub={leads.includes(user) && 'Lead'}>
          <UserLink user={user} />
        </Named>
      ),
    ],
    ['Why', whyOf],
    [
      'Paid by',
      ({ payingTeam }) => (payingTeam === name ? 'This team' : <TeamLink team={payingTeam} />),
    ],
    ['Status', ({ state }) => <Badge tone={STATES[state][0]}>{STATES[state][1]}</Badge>],
    [
      'Actions',
      (member) =>
        member.listedAs.length > 0 && (
          <ActionButton needs="admin" action={removeMember(name, member)}>
            Remove
          </ActionButton>
        ),
      'actions',
    ],
  ];
}

export function Members({ team }: { readonly team: Team }): VNode {
  const note = team.groups.length > 0 && '. Your identity provider decides who is in a group.';
  return (
    <Card
      title="Members"
      note={`${counted(team.size ?? 0, 'active member')}${note || ''}`}
      actions={
        <ActionButton needs="admin" look="primary" action={addPeople(team)}>
          Add members
        </ActionButton>
      }
    >
      <List
        of={{ data: { items: team.members ?? [] } }}
        label="Members"
        cursor="members-cursor"
        columns={columnsOf(team)}
        keyOf={({ user }) => user}
        sorts={{ Member: ({ user }) => user, Status: ({ state }) => state }}
        search={{
          placeholder: 'Name, group or status',
          textsOf: (one) => [one.user, ...one.listedAs, ...one.groups, STATES[one.state][1]],
        }}
        empty={<Empty icon="people" title="No members yet" />}
      />
    </Card>
  );
}
