/**
 * The Agents screens: the list with its revoked tokens, one agent's page, and a dialog that
 * explains why an agent token is accepted or rejected.
 */

import type { VNode } from 'preact';
import { api, path } from '../../api/client.js';
import { mapped, useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { Agent, TokenExplanation, TokenRevocation } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Badge, Card, Empty, Facts, Named, Page, Tags } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { Activity } from '../audit/activity.js';
import { KillToggle } from '../kill-list/toggle.js';
import { LazyLimits } from '../limits/lazy-limits.js';
import { UserLink } from '../links.js';
import { Usage } from '../spend/usage.js';
import { revokeToken } from './actions.js';
import { hrefOf } from './feature.js';

function Explained({ active, detail, token }: TokenExplanation): VNode {
  const links = token?.chain.map(({ agent, jti }) => (
    <Named key={jti} sub={jti}>
      {agent}
    </Named>
  ));
  return (
    <Facts
      of={{
        Status: <Badge tone={active ? 'ok' : 'danger'}>{active ? 'Active' : 'Rejected'}</Badge>,
        Reason: detail,
        User: token?.user,
        Root: token && `${token.root.type} ${token.root.id}`,
        Chain: links,
        Audiences: token && <Tags names={token.audiences} />,
        Scope: token && <Tags names={token.scope} />,
        Expires: token && <Time at={token.expiresAt} />,
      }}
    />
  );
}

const explain: Action<TokenExplanation> = {
  title: 'Explain an agent token',
  verb: 'Explain token',
  fields: [{ name: 'token', label: 'Token', hint: 'It is not stored.', maxLength: 16_384 }],
  request: ({ token = '' }) => api('POST /api/v1/tokens/explain', { body: { token } }),
  done: 'Checked the token',
  result: (explanation) => <Explained {...explanation} />,
};

function ownerOf({ owner: { user, device } = {} }: Agent): VNode {
  if (user !== undefined) return <UserLink user={user} />;
  if (device !== undefined) return <a href={path`/console/devices/${device}`}>{device}</a>;
  return <span class="muted">None</span>;
}

const statusBadge = ({ killed }: Agent): VNode => (
  <Badge tone={killed ? 'danger' : 'ok'}>{killed ? 'Killed' : 'Active'}</Badge>
);

const AGENT_COLUMNS: Column<Agent>[] = [
  [
    'Agent',
    ({ name }) => (
      <Named>
        <a href={hrefOf(name)}>{name}</a>
      </Named>
    ),
  ],
  ['Status', statusBadge],
  ['Owner', ownerOf],
  ['Workloads', ({ workloads }) => <Tags names={workloads} />],
  ['Personal tokens', ({ personal }) => (personal ? 'Allowed' : 'No')],
  ['Actions', ({ name }) => <KillToggle kind="agent" id={name} />, 'actions'],
];

const REVOCATION_COLUMNS: Column<TokenRevocation>[] = [
  ['Token ID', ({ jti }) => <code>{jti}</code>],
  ['Reason', ({ reason }) => reason],
  ['Revoked by', ({ by }) => by],
  ['Revoked', ({ revokedAt }) => <Time at={revokedAt} />],
];

function Revocations(): VNode {
  const page = useList(api('GET /api/v1/revocations'), 'revocations-cursor');
  return (
    <Card
      onlyWith={page}
      title="Revoked tokens"
      note="Listed for 48 hours; by then they have expired."
    >
      <List
        of={page}
        sorts={{ 'Revoked by': ({ by }) => by, Revoked: ({ revokedAt }) => timeOf(revokedAt) }}
        search={{
          placeholder: 'Token ID or reason',
          textsOf: ({ jti, reason, by }) => [jti, reason, by],
        }}
        label="Revoked tokens"
        cursor="revocations-cursor"
        columns={REVOCATION_COLUMNS}
        keyOf={({ jti }) => jti}
        empty={<Empty icon="key" title="No token was revoked recently" />}
      />
    </Card>
  );
}

export function AgentList(): VNode {
  const page = useList(api('GET /api/v1/agents'));
  return (
    <Page
      title="Agents"
      lead="The agents in your policy directory, and how they obtain tokens."
      actions={
        <>
          <ActionButton needs="viewer" action={explain} />
          <ActionButton needs="admin" action={revokeToken()} />
        </>
      }
    >
      <Card>
        <List
          of={page}
          sorts={{
            Agent: ({ name }) => name,
            Status: ({ killed }) => Number(killed),
            Owner: ({ owner }) => owner?.user ?? owner?.device,
          }}
          search={{
            placeholder: 'Agent, owner or workload',
            textsOf: ({ name, owner, workloads }) => [name, owner?.user, ...workloads],
          }}
          label="Agents"
          columns={AGENT_COLUMNS}
          keyOf={({ name }) => name}
          empty={
            <Empty icon="agent" title="No agents yet">
              Add one to workloads.yaml in the policy directory.
            </Empty>
          }
        />
      </Card>
      {useSession().may('admin') && <Revocations />}
    </Page>
  );
}

export function OneAgent({ params: { name = '' } }: { readonly params: Params }): VNode {
  const page = useResource(api('GET /api/v1/agents', { query: { prefix: name, limit: 500 } }));
  const found = mapped(page, ({ items }) => items.filter((one) => one.name === name));
  const agent = found.data?.[0];
  const facts = agent && {
    Owner: ownerOf(agent),
    Workloads: <Tags names={agent.workloads} />,
    'Personal tokens': agent.personal ? 'Allowed' : 'No',
  };
  const missing = <Empty icon="search" title="The policy directory does not name this agent" />;
  return (
    <Page
      title={name}
      back={['Agents', '/console/agents']}
      badge={agent && statusBadge(agent)}
      actions={<KillToggle kind="agent" id={name} />}
    >
      <Card>
        <View of={found}>
          {() =>
            facts ? (
              <div class="pad">
                <Facts of={facts} />
              </div>
            ) : (
              missing
            )
          }
        </View>
      </Card>
      <LazyLimits of={{ agent: name }} />
      <Usage scope={{ filter: { agent: name } }} by="model" />
      <Activity filter={{ target: name }} />
    </Page>
  );
}
