/**
 * The Mandates screen. A mandate is an approval that an approver signs in advance, so that an agent
 * can work unattended. The screen shows each mandate's usage, and can revoke it.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useSession } from '../../api/session.js';
import type { Mandate } from '../../api/types.js';
import { type Action, ActionButton, REASON } from '../../components/action.js';
import { Badge, Card, Empty, Named, Page } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { sentenceCase } from '../../text/format.js';
import { UserLink } from '../links.js';

const SUSPENDED: readonly Mandate['status'][] = ['key_removed', 'role_missing'];

/** The route's largest page. */
const ROWS_MAX = 100;

const scopeOf = ({ actions, resources }: Mandate): string =>
  `${actions.join(', ')} on ${resources.map(({ id }) => id).join(', ')}`;

const granteeOf = ({ agent, user }: Mandate): string =>
  user === undefined ? agent.id : `${agent.id}, acting for ${user}`;

function revoke(mandate: Mandate): Action {
  const { id, agent } = mandate;
  return {
    title: 'Revoke this mandate',
    verb: 'Revoke',
    isDestructive: true,
    target: [`${granteeOf(mandate)}: ${scopeOf(mandate)}`, id],
    effect: 'The agent needs approval for each of these actions again. This cannot be undone.',
    fields: [REASON],
    request: ({ reason = '' }) =>
      api('POST /api/v1/mandates/{id}/revoke', { path: { id }, body: { reason } }),
    done: `Revoked the mandate of ${agent.id}`,
  };
}

/** The Revoke button, shown while the mandate is active or can become active again. */
function RevokeButton({ mandate }: { readonly mandate: Mandate }): VNode | null {
  const isSigner = useSession().user === mandate.signer;
  if (mandate.status !== 'active' && !SUSPENDED.includes(mandate.status)) return null;
  return <ActionButton needs={isSigner ? 'viewer' : 'approver'} action={revoke(mandate)} />;
}

function usageOf({ uses, remainingUses, budget }: Mandate): VNode {
  const part = (limit: number, left: number): string =>
    `${(limit - left).toLocaleString('en-US')} of ${limit.toLocaleString('en-US')}`;
  return (
    <Named sub={budget && `${budget.field}: ${part(budget.limit, budget.remaining)}`}>
      {`${part(uses, remainingUses)} used`}
    </Named>
  );
}

function statusOf({ status, revoked }: Mandate): VNode {
  const tone = status === 'active' ? 'ok' : SUSPENDED.includes(status) ? 'warning' : 'neutral';
  return (
    <Named sub={revoked && `${revoked.by}: ${revoked.reason}`}>
      <Badge tone={tone}>{sentenceCase(status.replace('_', ' '))}</Badge>
    </Named>
  );
}

const COLUMNS: readonly Column<Mandate>[] = [
  ['Agent', (mandate) => <Named sub={mandate.id}>{granteeOf(mandate)}</Named>],
  ['Allows', (mandate) => <span class="clamped">{scopeOf(mandate)}</span>],
  ['Usage', usageOf],
  ['Status', statusOf],
  ['Signer', ({ signer }) => <UserLink user={signer} />],
  ['Expires', ({ expiresAt }) => <Time at={expiresAt} />],
  ['Actions', (mandate) => <RevokeButton mandate={mandate} />, 'actions'],
];

function MandateCard({ status }: { readonly status: 'active' | 'inactive' }): VNode {
  const title = `${sentenceCase(status)} mandates`;
  const url = api('GET /api/v1/mandates', { query: { status } });
  const page = useList(url, `${status}-cursor`, ROWS_MAX);
  return (
    <Card title={title} {...(status === 'inactive' && { onlyWith: page })}>
      <List
        of={page}
        sorts={{
          Agent: granteeOf,
          Signer: ({ signer }) => signer,
          Expires: ({ expiresAt }) => timeOf(expiresAt),
        }}
        search={{
          placeholder: 'Agent, action or signer',
          textsOf: (one) => [one.agent.id, one.user, scopeOf(one), one.signer, one.id],
        }}
        label={title}
        cursor={`${status}-cursor`}
        columns={COLUMNS}
        keyOf={({ id }) => id}
        empty={
          <Empty icon="mandate" title="No active mandates">
            An approver creates one with halo mandate sign.
          </Empty>
        }
      />
    </Card>
  );
}

export function Mandates(): VNode {
  return (
    <Page
      title="Approvals"
      lead="A mandate approves in advance, so that an agent can work unattended."
    >
      <MandateCard status="active" />
      <MandateCard status="inactive" />
    </Page>
  );
}
