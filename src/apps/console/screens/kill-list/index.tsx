/** The kill list, and the screen of one target, whether it is killed or not. */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { causesIn } from '#actors/kill-list/cause-text.js';
import { api, get } from '../../api/client.js';
import { mapped, useResource } from '../../api/resource.js';
import type { KillEntry } from '../../api/types.js';
import { ActionButton } from '../../components/action.js';
import { SelectFilter } from '../../components/filters.js';
import { Badge, Card, Empty, Facts, Named, Page } from '../../components/layout.js';
import { List, timeOf } from '../../components/list.js';
import type { Column, Listed } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { View } from '../../components/view.js';
import type { Params } from '../../feature.js';
import { Activity } from '../audit/activity.js';
import { ByDeviceName, useSearchedNames } from '../devices/name-in-url.js';
import { useDevice } from '../devices/names.js';
import { LazyLimits } from '../limits/lazy-limits.js';
import { Acknowledgments } from './acknowledgments.js';
import { KIND_CHOICES, kill, kindLabel } from './actions.js';
import { Causes } from './causes.js';
import { hrefOf } from './feature.js';
import { EFFECTS, type KillList, type Target, useKillEntry } from './preview.js';
import { KillToggle, LiftButton } from './toggle.js';
import { UnmatchedMark, UnmatchedNotice } from './unmatched.js';

export { StillBlocked } from './causes.js';
export { KillToggle };

function TargetName({ entry: { kind, id } }: { readonly entry: KillEntry }): VNode {
  const device = useDevice({ kind, id });
  return (
    <>
      <Named sub={device ? `Device ${id}` : kindLabel(kind)}>
        <a href={hrefOf(kind, id)}>{device?.name ?? id}</a>
      </Named>
      <UnmatchedMark kind={kind} id={id} />
    </>
  );
}

const COLUMNS: readonly Column<KillEntry>[] = [
  ['Target', (entry) => <TargetName entry={entry} />],
  ['Reason', (entry) => <Causes of={causesIn(entry)} />],
  ['Killed', ({ at }) => <Time at={at} />],
  ['Expires', ({ expiresAt }) => <Time at={expiresAt} absent="When lifted" />],
  ['Actions', ({ kind, id }) => <LiftButton kind={kind} id={id} />, 'actions'],
];

/** Filters the kills and sorts them newest first. The API has only the whole list, for gateways. */
function rowsOf({ entries }: KillList, { kind }: Params): Listed<KillEntry> {
  const matches = entries.filter((entry) => !kind || entry.kind === kind);
  return { items: matches.sort((left, right) => Date.parse(right.at) - Date.parse(left.at)) };
}

export function KillListScreen(): VNode {
  const { query } = useLocation();
  const list = useResource(api('GET /api/v1/kill-list'));
  const deviceName = useSearchedNames(true);
  const empty = list.data?.entries.length ? (
    <Empty icon="search" title="No kills match">
      <a href="/console/kill-list">Clear filters</a>
    </Empty>
  ) : (
    <Empty icon="ok" title="Nothing is killed">
      A kill blocks an agent, user, team, device, model or tool on every gateway until you lift it.
    </Empty>
  );
  return (
    <Page
      title="Kill list"
      lead="What every gateway blocks right now."
      actions={
        <ActionButton needs="admin" action={kill()}>
          Add a kill
        </ActionButton>
      }
    >
      <Card>
        <List
          of={mapped(list, (data) => rowsOf(data, query))}
          sorts={{
            Target: ({ id }) => id,
            Killed: ({ at }) => timeOf(at),
            Expires: ({ expiresAt }) => timeOf(expiresAt),
          }}
          search={{
            placeholder: 'Target or reason',
            textsOf: (entry) => [
              deviceName(entry.id),
              entry.id,
              ...causesIn(entry).flatMap(({ reason, by }) => [reason, by]),
            ],
          }}
          filters={
            <SelectFilter name="kind" label="Kind" choices={[['', 'Any'], ...KIND_CHOICES]} />
          }
          label="Kills"
          columns={COLUMNS}
          keyOf={({ kind, id }) => `${kind}/${id}`}
          empty={empty}
        />
      </Card>
      <Card title="Enforcement" actions={<a href="/console/gateways">All gateways</a>}>
        <div class="pad">
          <Acknowledgments />
        </div>
      </Card>
    </Page>
  );
}

export function TargetScreen({
  params: { kind = '', id = '' },
}: {
  readonly params: Params;
}): VNode {
  const screen = <OneTarget kind={kind} id={id} />;
  if (kind !== 'device') return screen;
  const isListed = async (): Promise<boolean> =>
    (await get(api('GET /api/v1/kill-list'))).entries.some(
      (one) => one.kind === kind && one.id === id,
    );
  return (
    <ByDeviceName text={id} hrefOf={(device) => hrefOf(kind, device)} isLiteral={isListed}>
      {screen}
    </ByDeviceName>
  );
}

function OneTarget({ kind, id }: Target): VNode {
  const list = useResource(api('GET /api/v1/kill-list'));
  const device = useDevice({ kind, id });
  const entry = useKillEntry({ kind, id });
  const badge = entry ? (
    <Badge tone="danger">Killed</Badge>
  ) : (
    list.data && <Badge tone="ok">Not killed</Badge>
  );
  return (
    <Page
      title={device?.name ?? id}
      lead={device ? `Device ${id} of ${device.user}` : kindLabel(kind)}
      back={['Kill list', '/console/kill-list']}
      badge={badge}
      actions={<KillToggle kind={kind} id={id} {...(device && { name: device.name })} />}
    >
      <Card>
        <View of={list}>
          {() => (
            <div class="pad">
              {entry ? (
                <>
                  <UnmatchedNotice kind={kind} id={id} />
                  <Facts
                    of={{
                      ...(entry.causes
                        ? { Causes: <Causes of={entry.causes} /> }
                        : { Reason: entry.reason, 'Killed by': entry.by }),
                      Killed: <Time at={entry.at} />,
                      Expires: <Time at={entry.expiresAt} absent="When lifted" />,
                    }}
                  />
                  <Acknowledgments />
                </>
              ) : (
                <p>
                  <strong>If you kill it:</strong> {EFFECTS[kind] ?? EFFECTS.other}
                </p>
              )}
            </div>
          )}
        </View>
      </Card>
      {(kind === 'user' || kind === 'agent') && <LazyLimits of={{ [kind]: id }} />}
      <Activity filter={{ target: id }} />
    </Page>
  );
}
