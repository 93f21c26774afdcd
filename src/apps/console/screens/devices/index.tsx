/** The Devices screens: the list of enrolled devices, and one device's page. */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { COVERAGE_STATES } from '#coding-agents/coverage.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { ActionButton } from '../../components/action.js';
import { SelectFilter, TextFilter } from '../../components/filters.js';
import { Card, Empty, Facts, Page } from '../../components/layout.js';
import { Completions, NameFilter, useCompletedPage } from '../../components/names.js';
import { useOrder } from '../../components/sorting.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { Activity } from '../audit/activity.js';
import { DevicePostureCard } from '../fleet/posture.js';
import { KillToggle } from '../kill-list/toggle.js';
import { UserLink } from '../links.js';
import { enroll, revoke, rotate } from './actions.js';
import { CoverageTotals, DevicesByCoverage, useAgents } from './coverage.js';
import { deviceHref } from './feature.js';
import { ByDeviceName } from './name-in-url.js';
import { DEVICE_SORTING, DeviceStatus, DeviceTable } from './table.js';

const STATUSES = [
  ['', 'Any'],
  ['active', 'Active'],
  ['killed', 'Killed'],
  ['revoked', 'Revoked'],
] as const;

export function DeviceList(): VNode {
  const { user, coverage } = useLocation().query;
  const state = COVERAGE_STATES.find((one) => one === coverage);
  return (
    <Page
      title="Devices"
      lead="Machines that run agents on behalf of a user."
      actions={
        <ActionButton needs="admin" look="primary" action={enroll(user)}>
          Enroll a device
        </ActionButton>
      }
    >
      <CoverageTotals />
      {state === undefined ? <AllDevices /> : <DevicesByCoverage state={state} />}
    </Page>
  );
}

function AllDevices(): VNode {
  const { q, user, platform, status } = useLocation().query;
  const order = useOrder(DEVICE_SORTING);
  const sort = order === DEVICE_SORTING.standard ? undefined : order;
  const typed = { search: q, user, platform, status, sort };
  const { page, matches } = useCompletedPage(
    (filter) => api('GET /api/v1/devices', { query: { stale: 'allow', ...filter } }),
    typed,
    ['user'],
  );
  const rows = page.data?.items ?? [];
  const empty =
    q || user || platform || status ? (
      <Empty icon="search" title="No devices match">
        The platform must match exactly. <a href="/console/devices">Clear filters</a>
      </Empty>
    ) : (
      <Empty icon="device" title="No devices yet">
        Enroll a laptop or a CI runner to give its agents a credential.
      </Empty>
    );
  return (
    <Card>
      <div class="filters">
        <TextFilter
          name="q"
          label="Search"
          placeholder="Name, user or ID"
          suggestions={rows.map(({ name }) => name)}
        />
        <NameFilter name="user" label="User" />
        <TextFilter
          name="platform"
          label="Platform"
          placeholder="Any"
          suggestions={rows.map((one) => one.platform)}
        />
        <SelectFilter name="status" label="Status" choices={STATUSES} />
      </div>
      <Completions matches={matches} />
      <DeviceTable of={page} whose="all" empty={empty} />
    </Card>
  );
}

export function OneDevice({ params: { id = '' } }: { readonly params: Params }): VNode {
  return (
    <ByDeviceName text={id} hrefOf={deviceHref}>
      <DeviceScreen id={id} />
    </ByDeviceName>
  );
}

function DeviceScreen({ id }: { readonly id: string }): VNode {
  const resource = useResource(api('GET /api/v1/devices/{id}', { path: { id } }));
  const { data } = resource;
  const agentsOf = useAgents(data ? [data.id] : []);
  const blocked = data?.revokedAt !== undefined && 'This device is already revoked.';
  const actions = data && (
    <>
      {!data.signIn && <ActionButton needs="admin" blocked={blocked} action={rotate(data)} />}
      <KillToggle kind="device" id={data.id} name={data.name} />
      <ActionButton needs="admin" blocked={blocked} action={revoke(data)} />
    </>
  );
  return (
    <Page
      title={data?.name ?? 'Device'}
      back={['Devices', '/console/devices']}
      badge={data && <DeviceStatus device={data} />}
      actions={actions}
    >
      <Card>
        <View of={resource}>
          {(device) => (
            <div class="pad">
              <Facts
                of={{
                  User: <UserLink user={device.user} />,
                  Platform: device.platform,
                  'Coding agents': agentsOf(device.id),
                  'Last seen': <Time at={device.lastSeenAt} />,
                  Enrolled: <Time at={device.enrolledAt} />,
                  'Credential issued by': device.createdBy,
                  Revoked: device.revokedAt && <Time at={device.revokedAt} />,
                  'Reason for revoking': device.revokedReason,
                  ID: <code>{device.id}</code>,
                }}
              />
            </div>
          )}
        </View>
      </Card>
      {data && !data.revokedAt && !data.signIn && <DevicePostureCard id={data.id} />}
      {data && <Activity filter={{ target: data.id }} />}
    </Page>
  );
}
