/**
 * The Secret findings screen. A finding is a secret that a gateway saw in a model call: it either
 * reached the provider and must be rotated, or the gateway hid it.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import type { Finding } from '../../api/types.js';
import { type Action, ActionButton } from '../../components/action.js';
import { Card, Empty, Named, Page } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { UserLink } from '../links.js';

const ADVICE = 'A model provider has received each of these. Rotate it, then close it.';
const MORE = 'Later findings were not recorded, because the list was full';

function providersText({ provider, otherProviders = [] }: Finding): string {
  return [provider, ...otherProviders].join(', ');
}

function close(finding: Finding): Action {
  const { id, kind, tool } = finding;
  return {
    title: 'Close this finding',
    verb: 'Close finding',
    target: [kind, `From ${tool ?? 'a tool'} to ${providersText(finding)}`],
    effect: 'Halos rotates nothing itself, and does not report this secret of this user again.',
    fields: [
      {
        name: 'resolution',
        label: 'Resolution',
        hint: 'Saved in the audit log.',
        mustChoose: true,
        choices: [
          ['', 'Choose one'],
          ['rotated', 'Rotated: the secret no longer works'],
          ['harmless', 'Harmless: it never gave access to anything'],
        ],
      },
    ],
    request: ({ resolution = '' }) =>
      api('POST /api/v1/secret-findings/{id}/close', { path: { id }, body: { resolution } }),
    done: ({ resolution }) => `Closed the finding as ${resolution}`,
  };
}

const SECRET: Column<Finding> = [
  'Secret',
  ({ kind, hasMore }) => <Named sub={hasMore && MORE}>{kind}</Named>,
];
const USER: Column<Finding> = ['User', ({ user }) => user && <UserLink user={user} />];
const ORIGIN: readonly Column<Finding>[] = [
  ['Agent', ({ agent, session }) => <Named sub={session}>{agent ?? 'An application'}</Named>],
  ['Source', ({ tool }) => tool],
];
const FOUND: Column<Finding> = ['Found', ({ foundAt }) => <Time at={foundAt} />];
const DETAILS: readonly Column<Finding>[] = [
  ...ORIGIN,
  ['Provider', providersText],
  FOUND,
  ['Actions', (finding) => <ActionButton action={close(finding)} />, 'actions'],
];

/** A section of My access. It is absent while the user has no open finding. */
export function OwnFindings({ user }: { readonly user: string }): VNode | null {
  const own = useList(api('GET /api/v1/secret-findings', { query: { user } }), 'findings-cursor');
  if (!own.data?.items.length) return null;
  return (
    <Card title="Secrets to rotate" note={ADVICE}>
      <List
        of={own}
        label="Secrets to rotate"
        cursor="findings-cursor"
        columns={[SECRET, ...DETAILS]}
        keyOf={({ id }) => id}
        empty={null}
      />
    </Card>
  );
}

/** Lists the secrets that gateways have hidden. It renders nothing until there is one. */
function HiddenSecrets(): VNode | null {
  const request = api('GET /api/v1/secret-findings', { query: { state: 'hidden' } });
  const hidden = useList(request, 'hidden-cursor');
  if (!hidden.data?.items.length) return null;
  return (
    <Card title="Hidden secrets" note="A gateway replaced each of these, so none needs rotation.">
      <List
        of={hidden}
        label="Hidden secrets"
        cursor="hidden-cursor"
        columns={[SECRET, USER, ...ORIGIN, FOUND]}
        keyOf={({ id }) => id}
        empty={null}
      />
    </Card>
  );
}

export function Findings(): VNode {
  return (
    <Page title="Secret findings">
      <Card title="Secrets to rotate" note={ADVICE}>
        <List
          of={useList(api('GET /api/v1/secret-findings'))}
          sorts={{ User: ({ user }) => user, Found: ({ foundAt }) => timeOf(foundAt) }}
          search={{
            placeholder: 'Secret, user or agent',
            textsOf: ({ kind, user, agent }) => [kind, user, agent],
          }}
          label="Open findings"
          columns={[SECRET, USER, ...DETAILS]}
          keyOf={({ id }) => id}
          empty={
            <Empty icon="lock" title="No open findings">
              A gateway looks for secrets only with <code>secretNotices: true</code>.
            </Empty>
          }
        />
      </Card>
      <HiddenSecrets />
    </Page>
  );
}
