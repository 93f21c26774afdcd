/** API keys: all of them, or one user's, for administrators and for that user. */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { DAY_SECONDS } from '#runtime/time/units.js';
import { withQuery } from '../../api/client.js';
import { type Resource, useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { ApiKey, Catalog } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { ActionButton } from '../../components/action.js';
import { Badge, Card, Empty, Named, Page, Tags } from '../../components/layout.js';
import { List, type Sorts, timeOf, WHOLE_ROWS } from '../../components/list.js';
import type { Column, CursorName, Listed } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { period } from '../../text/format.js';
import { budgetHref } from '../budgets/feature.js';
import { UserLink } from '../links.js';
import { REPORT_POLL_MS } from '../spend/report.js';
import { change, create, dollars, revoke, rotate } from './api-key-actions.js';

const CURSOR = 'keys-cursor';
const EXPIRES_SOON_MS = 14 * DAY_SECONDS * 1000;

function Expiry({ expiresAt }: ApiKey): VNode {
  const leftMs = Date.parse(expiresAt) - nowMs();
  if (leftMs <= 0) return <Badge tone="warning">Expired</Badge>;
  return (
    <>
      <Time at={expiresAt} />
      {leftMs <= EXPIRES_SOON_MS && <Badge tone="warning">Soon</Badge>}
    </>
  );
}

function RejectedUse({ lastRejectedAt }: ApiKey): VNode | null {
  if (!lastRejectedAt) return null;
  return (
    <div class="muted small">
      Expired secret used <Time at={lastRejectedAt} />
    </div>
  );
}

/** Whether an application still has to get the newest secret. */
function OldSecretUse({ oldSecret }: ApiKey): VNode | null {
  if (!oldSecret) return null;
  const { lastUsedAt, expiresAt } = oldSecret;
  return (
    <div class="muted small">
      Old secret{' '}
      {lastUsedAt ? (
        <>
          used <Time at={lastUsedAt} />
        </>
      ) : (
        'unused'
      )}
      , ends <Time at={expiresAt} />
    </div>
  );
}

function Spend({ id, microusd = 0, budget }: ApiKey): VNode {
  const { may } = useSession();
  const text =
    budget && `${dollars(budget.used)} of ${dollars(budget.limit)} ${period(budget.period)}`;
  const link = budget && may('viewer') && <a href={budgetHref(budget.name, id)}>{text}</a>;
  return <Named sub={link || text}>{dollars(microusd)}</Named>;
}

const SORTS: Sorts<ApiKey> = {
  Key: ({ name }) => name,
  Expires: ({ expiresAt }) => timeOf(expiresAt),
  'Last used': ({ lastUsedOn }) => timeOf(lastUsedOn),
  'Last 30 days': ({ microusd }) => microusd,
};

const CREATED: Column<ApiKey> = [
  'Created',
  ({ createdAt, createdBy }) => (
    <Named sub={`by ${createdBy}`}>
      <Time at={createdAt} />
    </Named>
  ),
];

const OWNER: Column<ApiKey> = ['Owner', ({ user }) => <UserLink user={user} />];

/** Their usage sums many rows, so they are polled like a report. */
function useKeys(user: string | undefined, name: CursorName): Resource<Listed<ApiKey>> {
  const { [name]: cursor, q } = useLocation().query;
  const search = user === undefined ? q?.trim() : undefined;
  const url = withQuery('/api-keys', { user, search, with: 'usage', limit: WHOLE_ROWS, cursor });
  return useResource(url, REPORT_POLL_MS);
}

const EMPTY = <Empty title="No API keys">A key lets a script or an application call models.</Empty>;

function columns(whose: 'all' | 'user' | 'own', catalogs: readonly Catalog[]): Column<ApiKey>[] {
  const needs = whose === 'own' ? undefined : 'admin';
  return [
    [
      'Key',
      ({ name, postureExempt }) => <Named sub={postureExempt && 'Posture exempt'}>{name}</Named>,
    ],
    ...(whose === 'all' ? [OWNER] : []),
    [
      'Audiences',
      ({ audiences, models }) => (
        <Named sub={models && `Only ${models.join(', ')}`}>
          <Tags names={audiences} />
        </Named>
      ),
    ],
    ...(whose === 'all' ? [] : [CREATED]),
    ['Expires', (key) => <Expiry {...key} />],
    [
      'Last used',
      (key) => (
        <>
          <span class="nowrap">{key.lastUsedOn ?? 'No calls'}</span>
          {key.needsSecret && (
            <div>
              <Badge tone="warning">Needs a new secret</Badge>
            </div>
          )}
          <RejectedUse {...key} />
          <OldSecretUse {...key} />
        </>
      ),
    ],
    ['Last 30 days', (key) => <Spend {...key} />],
    [
      'Actions',
      (key) => (
        <>
          <ActionButton needs={needs} action={change(key, catalogs)} />
          <ActionButton needs={needs} action={rotate(key, catalogs)} />
          <ActionButton needs={needs} action={revoke(key)} />
        </>
      ),
      'actions',
    ],
  ];
}

export function ApiKeys({ user, title }: { readonly user: string; readonly title: string }): VNode {
  const session = useSession();
  const catalogs = useResource<{ items: Catalog[] }>('/catalog', 0).data?.items ?? [];
  const isOwn = session.user === user;
  const mayCreateOwn = isOwn && session.me.data?.enrollment.maxDevices !== undefined;
  return (
    <Card
      title={title}
      actions={
        <ActionButton
          needs={mayCreateOwn ? undefined : 'admin'}
          action={create(user, session.may('admin'), catalogs)}
        >
          Create an API key
        </ActionButton>
      }
    >
      <List
        of={useKeys(user, CURSOR)}
        sorts={{ ...SORTS, Created: ({ createdAt }) => timeOf(createdAt) }}
        label="API keys"
        cursor={CURSOR}
        columns={columns(isOwn ? 'own' : 'user', catalogs)}
        keyOf={({ id }) => id}
        empty={EMPTY}
      />
    </Card>
  );
}

export function AllApiKeys(): VNode {
  const catalogs = useResource<{ items: Catalog[] }>('/catalog', 0).data?.items ?? [];
  return (
    <Page
      title="API keys"
      lead="The keys of scripts and applications."
      actions={
        <ActionButton needs="admin" action={create(undefined, true, catalogs)}>
          Create an API key
        </ActionButton>
      }
    >
      <Card>
        <List
          of={useKeys(undefined, 'cursor')}
          sorts={{ ...SORTS, Owner: ({ user }) => user }}
          search={{
            placeholder: 'Name, owner or ID',
            textsOf: ({ name, user, id }) => [name, user, id],
            isOnServer: true,
          }}
          label="API keys"
          columns={columns('all', catalogs)}
          keyOf={({ id }) => id}
          empty={EMPTY}
        />
      </Card>
    </Page>
  );
}
