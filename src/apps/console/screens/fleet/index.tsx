/**
 * The fleet: posture and versions, the required release, and the devices that need attention.
 *
 * A device's posture is whether it meets the rules of `posture.yaml`. A silent device has not
 * reported recently. The release pointer names the release that devices must run.
 */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import type { Query } from '../../api/client.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { Fleet, FleetDevice } from '../../api/types.js';
import { SelectFilter, TextFilter } from '../../components/filters.js';
import { Card, Empty, Named, Notice, Page } from '../../components/layout.js';
import { type Column, Table, usePage } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import { counted } from '../../text/format.js';
import { deviceHref, FLEET_HOME } from '../devices/feature.js';
import { UserLink } from '../links.js';
import { Charts } from './charts.js';
import { PostureBadge } from './posture.js';
import { Profiles } from './profiles.js';

/** The interval is long, because a poll scans the fleet and devices report every few minutes. */
const POLL_MS = 8_000;

const VIEWS: readonly (readonly [value: string, label: string, filter: Query])[] = [
  ['', 'Failing or silent', { posture: 'not_compliant' }],
  ['noncompliant', 'Noncompliant', { posture: 'noncompliant' }],
  ['outdated', 'Outdated release', { release: 'outdated' }],
  ['silent', 'Silent', { reporting: 'silent' }],
  ['unknown', 'Unknown', { posture: 'unknown' }],
  ['compliant', 'Compliant', { posture: 'compliant' }],
  ['all', 'All', {}],
];

const COLUMNS: Column<FleetDevice>[] = [
  [
    'Device',
    ({ id, name, platform, version }) => (
      <Named sub={version ? `${platform}, halod ${version}` : platform}>
        <a href={deviceHref(id)}>{name}</a>
      </Named>
    ),
  ],
  ['User', ({ user }) => <UserLink user={user} />],
  ['Posture', ({ posture }) => <PostureBadge posture={posture} />],
  [
    'Reason',
    ({ reasons }) => <span class="clamped">{reasons.map(({ detail }) => detail).join(' ')}</span>,
  ],
  ['Last report', ({ reportedAt }) => <Time at={reportedAt} />],
];

/** Warns if the release pointer is invalid or cannot be updated. */
function PointerNotice({ of: { pointer } }: { readonly of: Fleet }): VNode | null {
  if (pointer === undefined) return null;
  const { state, error } = pointer;
  if (state === 'valid' && error === undefined) return null;
  const title =
    state === 'valid'
      ? 'The release pointer cannot be updated'
      : 'No device can be compliant without a valid release pointer';
  return (
    <Notice tone={state === 'valid' ? 'warning' : 'danger'} title={title}>
      {error && (
        <>
          {error.detail} Updates began to fail <Time at={error.since} />
        </>
      )}
    </Notice>
  );
}

/** Returns the names to suggest in a filter, without `other`, which sums the rare values. */
const namesOf = (counts: Fleet['versions']): string[] =>
  counts.map(({ name }) => name).filter((name) => name !== 'other');

function Devices({ of }: { readonly of: Fleet }): VNode {
  const { show = '', q, platform, version } = useLocation().query;
  const filter = VIEWS.find(([value]) => value === show)?.[2];
  const page = usePage(
    api('GET /api/v1/fleet/devices', { query: { ...filter, search: q, platform, version } }),
  );
  const empty =
    show || q || platform || version ? (
      <Empty icon="search" title="No devices match">
        Only the devices selected under Show are searched, and platform and version must match
        exactly. <a href={FLEET_HOME}>Clear filters</a>
      </Empty>
    ) : (
      <Empty icon="ok" title="Every device is compliant" />
    );
  const minutes = counted(Math.ceil(of.maxAgeSeconds / 60), 'minute');
  const note = `${counted(of.devices, 'device')}, ${of.silent} without a report in ${minutes}`;
  return (
    <Card title="Devices" note={note}>
      <div class="filters">
        <SelectFilter name="show" label="Show" choices={VIEWS.map(([one, text]) => [one, text])} />
        <TextFilter
          name="q"
          label="Search"
          placeholder="Name, user or ID"
          suggestions={page.data?.items.map(({ name }) => name) ?? []}
        />
        <TextFilter
          name="platform"
          label="Platform"
          placeholder="Any"
          suggestions={namesOf(of.platforms)}
        />
        <TextFilter
          name="version"
          label="halod version"
          placeholder="Any"
          suggestions={namesOf(of.versions)}
        />
      </div>
      <Table of={page} label="Devices" columns={COLUMNS} keyOf={({ id }) => id} empty={empty} />
    </Card>
  );
}

export function FleetScreen(): VNode {
  return (
    <Page
      title="Devices"
      lead="Posture and versions, as devices report them. This is not hardware attestation."
    >
      <View of={useResource(api('GET /api/v1/fleet'), POLL_MS)}>
        {(data) => (
          <>
            {!data.configured && (
              <Notice tone="info" title="Every posture is unknown until there are rules">
                Add <code>posture.yaml</code> to the policy directory.
              </Notice>
            )}
            <PointerNotice of={data} />
            {data.devices > 0 && <Charts of={data} />}
            {data.devices > 0 ? (
              <Devices of={data} />
            ) : (
              <Card>
                <Empty icon="fleet" title="No devices yet">
                  <a href="/console/devices">Enroll a device</a>, and run <code>halod</code> on it.
                </Empty>
              </Card>
            )}
            {data.devices > 0 && <Profiles />}
          </>
        )}
      </View>
    </Page>
  );
}

export { OwnPosture } from './posture.js';
