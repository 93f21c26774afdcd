/** A user's logins at MCP servers, on their page. */
import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { ListedConnection } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Badge, Card, Empty, Named, Tags, type Tone } from '../../components/layout.js';
import { type Column, Table } from '../../components/table.js';
import { Time } from '../../components/time.js';

const STATUSES: Readonly<Record<ListedConnection['status'], readonly [Tone, string]>> = {
  connected: ['ok', 'Connected'],
  ended: ['neutral', 'Ended'],
  retired: ['warning', 'Server removed'],
};

const revoke = ({ user, server, host }: ListedConnection): Action<{ revoked: boolean }> => ({
  title: 'Revoke this connection',
  verb: 'Revoke',
  isDestructive: true,
  target: [server, user],
  effect: 'Halos deletes the tokens. The user can connect again while the server is offered.',
  request: () =>
    api('DELETE /api/v1/users/{user}/connections/{server}', { path: { user, server } }),
  done: `Ended the connection of ${user} to ${server}`,
  result: ({ revoked }) =>
    !revoked && <p>{host} did not confirm a revocation. Remove Halos in its settings.</p>,
});

function Scopes({ scopes, scopesAssumed, excessScopes }: ListedConnection): VNode {
  const notes = [
    scopesAssumed && scopes.length > 0 && 'As requested; the granted scopes were not recorded.',
    excessScopes?.length && `Not configured: ${excessScopes.join(', ')}`,
  ].filter(Boolean);
  return (
    <>
      {scopes.length > 0 ? <Tags names={scopes} /> : 'Unknown'}
      {notes.length > 0 && <p class="muted">{notes.join(' ')}</p>}
    </>
  );
}

function statusOf({ status, excessScopes }: ListedConnection): VNode {
  const [tone, label] = excessScopes ? (['warning', 'Too wide'] as const) : STATUSES[status];
  return <Badge tone={tone}>{label}</Badge>;
}

const COLUMNS: readonly Column<ListedConnection>[] = [
  ['Server', ({ server, host }) => <Named sub={host}>{server}</Named>],
  ['Status', statusOf],
  ['Scopes', (one) => <Scopes {...one} />],
  ['Connected', ({ connectedAt }) => <Time at={connectedAt} />],
  ['Actions', (one) => <ActionButton needs="admin" action={revoke(one)} />, 'actions'],
];

/** The card is absent for a user without connections, which most installations never have. */
export function Connections({ user }: { readonly user: string }): VNode | null {
  const all = useResource(api('GET /api/v1/connections', { query: { user } }));
  if (all.error === undefined && !all.data?.items.length) return null;
  return (
    <Card title="Connections">
      <Table
        of={all}
        label="Connections"
        columns={COLUMNS}
        keyOf={({ server }) => server}
        empty={<Empty title="Not connected to any MCP server" />}
      />
    </Card>
  );
}
