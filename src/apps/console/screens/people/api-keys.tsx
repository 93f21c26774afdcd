/** A user's API keys, for administrators and for the user. */

import type { VNode } from 'preact';
import { path } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { ApiKey, Catalog } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { type Action, ActionButton, type Field } from '../../components/action.js';
import { Badge, Card, Empty, Named, Tags } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import { Secret } from '../../components/secret.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';

const CURSOR = 'keys-cursor';
const DAY_SECONDS = 86_400;

const FIELDS: readonly Field[] = [
  { name: 'name', label: 'Name', hint: 'What it is for, such as nightly-report.' },
  {
    name: 'days',
    label: 'Expires',
    initial: '90',
    choices: ['7', '30', '90', '365'].map((days) => [days, `In ${days} days`] as const),
  },
];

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
  fields: [...FIELDS, ...audienceFields(catalogs), ...(isAdmin ? [POSTURE] : [])],
  request: ({ name, days, posture, audience }) => ({
    method: 'POST',
    url: '/api-keys',
    body: {
      user,
      name,
      ttlSeconds: Number(days) * DAY_SECONDS,
      postureExempt: posture === 'exempt',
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

function columns(isOwn: boolean): Column<ApiKey>[] {
  const needs = isOwn ? undefined : 'admin';
  return [
    [
      'Key',
      ({ name, postureExempt }) => <Named sub={postureExempt && 'Posture exempt'}>{name}</Named>,
    ],
    ['Audiences', ({ audiences }) => <Tags names={audiences} />],
    [
      'Created',
      ({ createdAt, createdBy }) => (
        <Named sub={`by ${createdBy}`}>
          <Time at={createdAt} />
        </Named>
      ),
    ],
    [
      'Expires',
      ({ expiresAt }) =>
        Date.parse(expiresAt) <= nowMs() ? (
          <Badge tone="warning">Expired</Badge>
        ) : (
          <Time at={expiresAt} />
        ),
    ],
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
        of={useList<ApiKey>('/api-keys', { user }, CURSOR)}
        sorts={{
          Key: ({ name }) => name,
          Created: ({ createdAt }) => timeOf(createdAt),
          Expires: ({ expiresAt }) => timeOf(expiresAt),
        }}
        label="API keys"
        cursor={CURSOR}
        columns={columns(isOwn)}
        keyOf={({ id }) => id}
        empty={
          <Empty title="No API keys">A key lets a script or an application call models.</Empty>
        }
      />
    </Card>
  );
}
