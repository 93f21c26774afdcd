/** API keys: all of them, or one user's, for administrators and for that user. */

import type { VNode } from 'preact';
import { useLocation } from 'preact-iso/router';
import { readAmount } from '#runtime/text/amount.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import { path, withQuery } from '../../api/client.js';
import { type Resource, useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { ApiKey, Catalog } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { type Action, ActionButton, type Field } from '../../components/action.js';
import { Badge, Card, Empty, Named, Page, Tags } from '../../components/layout.js';
import { List, type Sorts, timeOf, WHOLE_ROWS } from '../../components/list.js';
import { Secret } from '../../components/secret.js';
import type { Column, CursorName, Listed } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { amount, period } from '../../text/format.js';
import { budgetHref } from '../budgets/feature.js';
import { UserLink } from '../links.js';
import { REPORT_POLL_MS } from '../spend/report.js';

const CURSOR = 'keys-cursor';
const EXPIRES_SOON_MS = 14 * DAY_SECONDS * 1000;

const dollars = (microusd: number): string => amount(microusd, 'microusd');

const FIELDS: readonly Field[] = [
  { name: 'name', label: 'Name', hint: 'What it is for, such as nightly-report.' },
  {
    name: 'days',
    label: 'Expires',
    initial: '90',
    choices: ['7', '30', '90', '365'].map((days) => [days, `In ${days} days`] as const),
  },
];

const LIMIT: Field = {
  name: 'limit',
  label: 'Limit in dollars',
  hint: 'Optional. It applies in the budget for API keys, in addition to the user’s budgets.',
  isOptional: true,
  check: (text) => {
    const read = readAmount(text, true);
    if ('error' in read) return read;
    if (read.value < 0) return { error: 'The amount must be zero or more.' };
    return { meaning: `The key can spend ${dollars(read.value)} in each period of that budget.` };
  },
};

function limitIn(text = ''): { limit?: number } {
  const read = readAmount(text, true);
  return 'value' in read ? { limit: read.value } : {};
}

const POSTURE: Field = {
  name: 'posture',
  label: 'Gateways that require a compliant device',
  choices: [
    ['required', 'Reject this key'],
    ['exempt', 'Admit this key'],
  ],
};

/** No field if models are the only choice. */
function audienceFields(catalogs: readonly Catalog[]): Field[] {
  const servers = new Map(catalogs.flatMap(({ mcp }) => mcp.map(({ name, url }) => [url, name])));
  if (servers.size === 0) return [];
  const choices = [...servers].map(([url, name]) => [url, `The MCP server ${name}`] as const);
  return [{ name: 'audience', label: 'For', choices: [['', 'Models'], ...choices] }];
}

const create = (
  user: string,
  isAdmin: boolean,
  catalogs: readonly Catalog[],
): Action<{ key: string }> => ({
  title: 'Create an API key',
  verb: 'Create key',
  target: [user],
  effect: 'The key can make calls through a gateway, within this user’s budgets and policies.',
  fields: [...FIELDS, LIMIT, ...audienceFields(catalogs), ...(isAdmin ? [POSTURE] : [])],
  request: ({ name, days, posture, audience, limit }) => ({
    method: 'POST',
    url: '/api-keys',
    body: {
      user,
      name,
      ttlSeconds: Number(days) * DAY_SECONDS,
      postureExempt: posture === 'exempt',
      ...limitIn(limit),
      ...(audience && { audiences: [audience] }),
    },
  }),
  done: 'Created an API key',
  result: ({ key }, { audience }) => (
    <>
      <Secret label="API key" text={key} />
      {audience ? (
        <p>
          Send it as a bearer token to <code>{audience}</code>.
        </p>
      ) : (
        <p>
          The <a href="/console/models">Models</a> screen shows how to use it.
        </p>
      )}
    </>
  ),
});

const revoke = ({ id, name, user }: ApiKey): Action => ({
  title: 'Revoke this API key',
  verb: 'Revoke',
  isDestructive: true,
  target: [name, `${user} · ${id}`],
  effect: 'Its next call is rejected. This cannot be undone.',
  request: () => ({ method: 'DELETE', url: path`/api-keys/${id}` }),
  done: `Revoked ${name}`,
});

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

function columns(whose: 'all' | 'user' | 'own'): Column<ApiKey>[] {
  const needs = whose === 'own' ? undefined : 'admin';
  return [
    [
      'Key',
      ({ name, postureExempt }) => <Named sub={postureExempt && 'Posture exempt'}>{name}</Named>,
    ],
    ...(whose === 'all' ? [OWNER] : []),
    ['Audiences', ({ audiences }) => <Tags names={audiences} />],
    ...(whose === 'all' ? [] : [CREATED]),
    ['Expires', (key) => <Expiry {...key} />],
    [
      'Last used',
      ({ lastUsedOn }) => (lastUsedOn ? <span class="nowrap">{lastUsedOn}</span> : 'No calls'),
    ],
    ['Last 30 days', (key) => <Spend {...key} />],
    ['Actions', (key) => <ActionButton needs={needs} action={revoke(key)} />, 'actions'],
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
        columns={columns(isOwn ? 'own' : 'user')}
        keyOf={({ id }) => id}
        empty={EMPTY}
      />
    </Card>
  );
}

export function AllApiKeys(): VNode {
  return (
    <Page
      title="API keys"
      lead="The keys of scripts and applications. Create one on its user’s page."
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
          columns={columns('all')}
          keyOf={({ id }) => id}
          empty={EMPTY}
        />
      </Card>
    </Page>
  );
}
