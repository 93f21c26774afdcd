/** The table of the processes that share a gateway's token, each with its acknowledgment status. */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { mapped, type Resource } from '../../api/resource.js';
import type { Gateway, ListVersion } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Badge, Card } from '../../components/layout.js';
import { type Column, Table } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { counted } from '../../text/format.js';
import { type GatewayProcess, processName } from '../kill-list/acknowledgments.js';

/** How many characters of a configuration's revision are shown: enough to tell two apart. */
const REVISION_SHOWN = 6;

const forget = (gateway: Gateway, { id, host }: GatewayProcess): Action => ({
  title: 'Forget this process',
  verb: 'Forget',
  isDestructive: true,
  target: [host, id],
  effect: 'Kills are then confirmed without it. Check first that it has stopped.',
  request: () =>
    api('DELETE /api/v1/gateways/{id}/processes/{process}', {
      path: { id: gateway.id, process: id },
    }),
  done: `Forgot the process on ${host}`,
});

function status({ connected, ackVersion = 0 }: GatewayProcess, version: number): VNode {
  if (!connected) return <Badge tone="warning">Not connected</Badge>;
  if (ackVersion >= version) return <Badge tone="ok">Up to date</Badge>;
  return <Badge tone="warning">{counted(version - ackVersion, 'version')} behind</Badge>;
}

const columns = (gateway: Gateway, version: number): Column<GatewayProcess>[] => [
  ['Process', processName],
  ['Status', (one) => status(one, version)],
  [
    'Configuration',
    ({ revision }) => (revision ? <code>{revision.slice(0, REVISION_SHOWN)}</code> : '—'),
  ],
  ['Last seen', ({ lastSeenAt }) => <Time at={lastSeenAt} absent="Now" />],
  ['Wait ends', ({ awaitedUntil }) => <Time at={awaitedUntil} absent="—" />],
  [
    'Actions',
    (one) => !one.connected && <ActionButton needs="admin" action={forget(gateway, one)} />,
    'actions',
  ],
];

interface Props {
  readonly gateway: Gateway;
  readonly page: Resource<ListVersion>;
}

export function Processes({ gateway, page }: Props): VNode {
  return (
    <Card title="Processes" note="A kill is confirmed once each of these has acknowledged it.">
      <Table
        of={mapped(page, () => ({ items: gateway.processes ?? [] }))}
        label="Processes"
        columns={columns(gateway, page.data?.version ?? 0)}
        keyOf={({ id }) => id}
        empty={null}
      />
    </Card>
  );
}
