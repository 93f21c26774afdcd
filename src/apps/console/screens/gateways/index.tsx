/**
 * The Gateways screens: whether each gateway is connected and has the current kill list, and the
 * dialogs that create a gateway, rotate its token or remove it.
 */

import type { VNode } from 'preact';
import { ackStatusOf } from '#actors/kill-list/ack-status.js';
import { api } from '../../api/client.js';
import { mapped, useResource } from '../../api/resource.js';
import type { Gateway } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Badge, Card, Code, Empty, Named, Page } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import { OVERLAP, Secret } from '../../components/secret.js';
import { type Column, Table } from '../../components/table.js';
import { Time } from '../../components/time.js';
import type { Params } from '../../feature.js';
import { counted } from '../../text/format.js';
import { AuditLink } from '../links.js';
import { gatewayHref } from '../system/feature.js';
import { Processes } from './processes.js';

const snippet = (): string => `import { followKillList } from 'halos/gateway';

const killList = followKillList({
  url: '${location.origin}',
  token: () => process.env.HALO_GATEWAY_TOKEN,
});
await killList.ready();

// For each request:
const killed = killList.find('agent', agentName);`;

const create: Action<{ token: string }> = {
  title: 'Create a gateway',
  verb: 'Create gateway',
  fields: [{ name: 'name', label: 'Name', hint: 'Such as edge-eu-1.' }],
  request: ({ name = '' }) => api('POST /api/v1/gateways', { body: { name } }),
  done: ({ name }) => `Created gateway ${name}`,
  result: ({ token }) => (
    <>
      <Secret label="Gateway token (HALO_GATEWAY_TOKEN)" text={token} />
      <Code label="Connect with the gateway SDK" text={snippet()} />
    </>
  ),
};

const rotate = ({ id, name }: Gateway): Action<{ token: string }> => ({
  title: 'Rotate this gateway’s token',
  verb: 'Rotate',
  target: [name, id],
  fields: [OVERLAP],
  request: ({ overlap }) =>
    api('POST /api/v1/gateways/{id}/rotate', {
      path: { id },
      body: { overlapSeconds: Number(overlap) },
    }),
  done: `Rotated the token of ${name}`,
  result: ({ token }) => <Secret label="New gateway token" text={token} />,
});

const remove = ({ id, name }: Gateway): Action => ({
  title: 'Remove this gateway',
  verb: 'Remove',
  isDestructive: true,
  target: [name, id],
  effect: 'Its token stops working and it receives no more kills. This cannot be undone.',
  requiresTypedName: true,
  request: () => api('DELETE /api/v1/gateways/{id}', { path: { id } }),
  done: `Removed gateway ${name}`,
});

function status(gateway: Gateway, version: number): VNode {
  if (gateway.tokenVoided) return <Badge tone="danger">Token voided</Badge>;
  if (gateway.connections === 0) return <Badge>Not connected</Badge>;
  const { processes = [] } = gateway;
  const missing = processes.filter(({ connected }) => !connected).length;
  if (missing > 0)
    return (
      <Badge tone="warning">
        {missing} of {processes.length} not connected
      </Badge>
    );
  if (ackStatusOf([gateway], version).laggards.length === 0)
    return <Badge tone="ok">Up to date</Badge>;
  const lag = counted(Math.max(version - (gateway.ackVersion ?? 0), 1), 'version');
  return <Badge tone="warning">{lag} behind</Badge>;
}

const columns = (version: number): Column<Gateway>[] => [
  [
    'Gateway',
    ({ id, name }) => (
      <Named>
        <a href={gatewayHref(id)}>{name}</a>
      </Named>
    ),
  ],
  ['Status', (gateway) => status(gateway, version)],
  ['Connections', ({ connections }) => connections],
  ['Last acknowledged', ({ ackAt }) => <Time at={ackAt} absent="—" />],
  ['Token issued', ({ rotatedAt, createdAt }) => <Time at={rotatedAt ?? createdAt} />],
  [
    'Actions',
    (gateway) => (
      <>
        <ActionButton needs="admin" action={rotate(gateway)} />
        <ActionButton needs="admin" action={remove(gateway)} />
      </>
    ),
    'actions',
  ],
];

export function GatewayList(): VNode {
  const page = useList(api('GET /api/v1/gateways', { query: { stale: 'allow' } }));
  return (
    <Page
      title="System"
      lead="Gateways sit in front of your agents and enforce the kill list and budgets."
      actions={<ActionButton needs="admin" look="primary" action={create} />}
    >
      <Card>
        <List
          of={page}
          sorts={{
            Gateway: ({ name }) => name,
            Connections: ({ connections }) => connections,
            'Last acknowledged': ({ ackAt }) => timeOf(ackAt),
            'Token issued': ({ rotatedAt, createdAt }) => timeOf(rotatedAt ?? createdAt),
          }}
          search={{ placeholder: 'Name or ID', textsOf: ({ name, id }) => [name, id] }}
          label="Gateways"
          columns={columns(page.data?.version ?? 0)}
          keyOf={({ id }) => id}
          empty={
            <Empty icon="gateway" title="No gateways yet">
              Create one to get its token and a configuration snippet.
            </Empty>
          }
        />
      </Card>
    </Page>
  );
}

/** A gateway's page. No route returns one gateway, so this pages through the list to find it. */
export function OneGateway({
  params,
  cursor,
}: {
  readonly params: Params;
  readonly cursor?: string;
}): VNode {
  const page = useResource(
    api('GET /api/v1/gateways', { query: { stale: 'allow', limit: 500, cursor } }),
  );
  const found = mapped(page, ({ items }) => ({
    items: items.filter(({ id }) => id === params.id),
  }));
  const gateway = found.data?.items[0];
  if (!gateway && page.data?.next)
    return <OneGateway params={params} cursor={String(page.data.next)} />;
  return (
    <Page
      title={gateway?.name ?? 'Gateway'}
      lead={<code>{params.id}</code>}
      back={['Gateways', '/console/gateways']}
      actions={<AuditLink filter={{ target: params.id }} />}
    >
      <Card>
        <Table
          of={found}
          label="Gateway"
          columns={columns(page.data?.version ?? 0)}
          keyOf={({ id }) => id}
          empty={<Empty icon="search" title="This gateway does not exist, or was removed" />}
        />
      </Card>
      {gateway?.processes && <Processes gateway={gateway} page={page} />}
      {gateway && (
        <Card title="Configuration" note="If its token was lost, rotate it to get a new one.">
          <div class="pad">
            <Code label="Connect with the gateway SDK" text={snippet()} />
          </div>
        </Card>
      )}
    </Page>
  );
}
