/**
 * The Fleet screen's section on profiles, the coding agent settings that `profiles.yaml` assigns to
 * devices. It charts the reported versions, and lists the devices that are behind.
 */

import type { VNode } from 'preact';
import { isCodingAgent } from '#coding-agents/names.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import type { FleetProfiles } from '../../api/types.js';
import { Badge, Card, Empty, Named, Notice, type Tone } from '../../components/layout.js';
import { type Column, Rows } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { counted, sentenceCase } from '../../text/format.js';
import { deviceHref } from '../devices/feature.js';
import { UserLink } from '../links.js';
import { Bars, tallied } from './charts.js';
import { ProfileStage } from './profile-stage.js';

type Device = FleetProfiles['items'][number];

/** The interval is long, because a poll scans the fleet and devices report every few minutes. */
const POLL_MS = 8_000;
const TONES: Readonly<Record<Device['state'], Tone>> = {
  current: 'ok',
  behind: 'warning',
  rejected: 'danger',
  unreported: 'neutral',
};

const COLUMNS: Column<Device>[] = [
  ['Device', ({ id, name }) => <a href={deviceHref(id)}>{name}</a>],
  ['User', ({ user }) => <UserLink user={user} />],
  ['State', ({ state }) => <Badge tone={TONES[state]}>{sentenceCase(state)}</Badge>],
  [
    'Profile',
    ({ version, assigned }) => (
      <Named sub={assigned === version ? undefined : assigned && `Assigned ${assigned}`}>
        {version ?? 'None'}
      </Named>
    ),
  ],
  [
    'Reason',
    ({ problem, exclusions }) => (
      <span class="clamped">{[problem ?? [], exclusions].flat().join(' ')}</span>
    ),
  ],
  ['Last report', ({ reportedAt }) => <Time at={reportedAt} />],
];

export function useProfiles(): FleetProfiles | undefined {
  return useResource(api('GET /api/v1/fleet/profiles'), POLL_MS).data;
}

/** Renders the section, or nothing if there is no `profiles.yaml`. */
export function Profiles(): VNode | null {
  const data = useProfiles();
  if (!data?.configured) return null;
  const { states, excluded, items, stage } = data;
  const note =
    `${counted(states.current, 'device')} current, ${states.behind} behind, ` +
    `${states.rejected} rejected, ${states.unreported} unreported, ` +
    `${excluded} outside a version bound${data.more ? `. Showing ${items.length}` : ''}`;
  return (
    <>
      {data.problem && <Notice tone="warning">{data.problem}</Notice>}
      <div class="columns thirds">
        <Bars title="Profiles" bars={tallied(data.versions)} />
        {[...data.clients, ...(data.otherClients ?? [])].map(({ client, versions }) => (
          <Bars
            key={client}
            title={`${isCodingAgent(client) ? PRODUCTS[client].title : client} versions`}
            bars={tallied(versions)}
          />
        ))}
      </div>
      {stage && <ProfileStage of={stage} />}
      <Card title="Devices behind" note={note}>
        {items.length === 0 ? (
          <Empty icon="ok" title="Every device has its profile" />
        ) : (
          <Rows label="Devices behind" columns={COLUMNS} keyOf={({ id }) => id} rows={items} />
        )}
      </Card>
    </>
  );
}
