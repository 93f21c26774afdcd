/** The device table of the Devices, People and My access screens. */

import type { ComponentChildren, VNode } from 'preact';
import type { Resource } from '../../api/resource.js';
import type { Device } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { Badge, Named } from '../../components/layout.js';
import { List, type Sorts, timeOf } from '../../components/list.js';
import { bothWays, type Sorting } from '../../components/sorting.js';
import { type Column, type Listed, Table } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { UserLink } from '../links.js';
import { revoke } from './actions.js';
import { useAgents } from './coverage.js';
import { deviceHref } from './feature.js';

/** A device's status badge. Revocation is permanent, so it takes precedence over a kill. */
export function DeviceStatus({ device }: { readonly device: Device }): VNode {
  if (device.revokedAt) return <Badge>Revoked</Badge>;
  return device.killed ? <Badge tone="danger">Killed</Badge> : <Badge tone="ok">Active</Badge>;
}

export const DEVICE_SORTING: Sorting = {
  name: 'sort',
  standard: 'enrolled',
  orders: {
    Device: bothWays('name'),
    User: bothWays('user'),
    'Last seen': bothWays('seen', true),
    Enrolled: bothWays('enrolled', true),
  },
};

interface Props {
  readonly of: Resource<Listed<Device>>;
  readonly whose: 'all' | 'user' | 'own';
  readonly empty: ComponentChildren;
}

const SORTS: Sorts<Device> = {
  Device: ({ name }) => name,
  'Last seen': ({ lastSeenAt }) => timeOf(lastSeenAt),
  Enrolled: ({ enrolledAt }) => timeOf(enrolledAt),
};

const USER: Column<Device> = ['User', ({ user }) => <UserLink user={user} />];

export function DeviceTable({ of, whose, empty }: Props): VNode {
  const isOwn = whose === 'own';
  const agentsOf = useAgents(whose === 'all' ? (of.data?.items ?? []).map(({ id }) => id) : []);
  const agents: Column<Device> = [
    'Coding agents',
    ({ id, signIn }) => (signIn ? 'Its own sign-in' : agentsOf(id)),
  ];
  const columns: Column<Device>[] = [
    [
      'Device',
      ({ id, name, platform }) => (
        <Named sub={platform}>{isOwn ? name : <a href={deviceHref(id)}>{name}</a>}</Named>
      ),
    ],
    ...(whose === 'all' ? [USER] : []),
    ['Status', (device) => <DeviceStatus device={device} />],
    ...(whose === 'all' ? [agents] : []),
    ['Last seen', ({ lastSeenAt }) => <Time at={lastSeenAt} />],
    ['Enrolled', ({ enrolledAt }) => <Time at={enrolledAt} />],
    [
      'Actions',
      (device) =>
        !device.revokedAt && (
          <ActionButton needs={isOwn ? undefined : 'admin'} action={revoke(device, isOwn)} />
        ),
      'actions',
    ],
  ];
  const table = { of, label: 'Devices', columns, keyOf: ({ id }: Device) => id, empty };
  return whose === 'all' ? (
    <Table {...table} sorting={DEVICE_SORTING} />
  ) : (
    <List {...table} sorts={SORTS} />
  );
}
