/**
 * The table of agent actions that a policy holds for approval, and the dialogs that decide them.
 */

import type { VNode } from 'preact';
import { api } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { AuditRecord, Entity, PendingDecision } from '../../api/types.js';
import { type Action, ActionButton, REASON } from '../../components/action.js';
import { Badge, Empty, Named } from '../../components/layout.js';
import { List, timeOf, useList } from '../../components/list.js';
import type { Column } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { sentenceCase } from '../../text/format.js';
import { ApprovalDetails, type ApprovalRequest } from './details.js';
import { Request, Requester, summaryOf } from './summary.js';

const CURSOR = 'decisions-cursor';
/** The route's largest page. */
const ROWS_MAX = 100;
const DONE = { approve: 'Approved', deny: 'Denied', withdraw: 'Withdrew the approval of' } as const;

function settle(approvalRequest: ApprovalRequest, route: keyof typeof DONE): Action {
  const { ref, principal, action } = approvalRequest;
  const verb = sentenceCase(route);
  return {
    title: `${verb} this action`,
    verb,
    isDestructive: route !== 'approve',
    subject: <ApprovalDetails of={approvalRequest} />,
    effect: route === 'approve' && 'The agent can perform exactly this action, once.',
    fields: [
      { ...REASON, hint: 'Saved in the audit log. The requester can see it, with your name.' },
    ],
    request: ({ reason = '' }) =>
      api(`POST /api/v1/decisions/{ref}/${route}`, { path: { ref }, body: { reason } }),
    done: `${DONE[route]} ${action} for ${principal.id}`,
    result: () =>
      route === 'approve' && (
        <p>
          Until the agent uses it, you can{' '}
          <ActionButton action={settle(approvalRequest, 'withdraw')} />
        </p>
      ),
  };
}

function Buttons({ approvalRequest }: { readonly approvalRequest: ApprovalRequest }): VNode {
  const { user } = useSession();
  const isOwn = user !== undefined && user === approvalRequest.caller?.user;
  const access = {
    needs: 'approver',
    blocked: isOwn && 'This call was made for you, so another approver must decide it.',
  } as const;
  return (
    <>
      <ActionButton {...access} action={settle(approvalRequest, 'deny')} />
      <ActionButton {...access} look="primary" action={settle(approvalRequest, 'approve')} />
    </>
  );
}

function Expiry({ decision }: { readonly decision: PendingDecision }): VNode {
  const { waitsUntil, expiresAt } = decision;
  if (waitsUntil === undefined) return <Time at={expiresAt} />;
  return (
    <Named sub="The job stops waiting">
      <Time at={waitsUntil} />
    </Named>
  );
}

const COLUMNS: readonly Column<PendingDecision>[] = [
  ['Action', (decision) => <Request decision={decision} />],
  ['Requested for', (decision) => <Requester decision={decision} />],
  ['Expires', (decision) => <Expiry decision={decision} />],
  ['Actions', (decision) => <Buttons approvalRequest={decision} />, 'actions'],
];

/** The table of pending agent actions. Only approvers may read it. */
export function DecisionTable(): VNode {
  const page = useList(api('GET /api/v1/approvals'), CURSOR, ROWS_MAX);
  return (
    <List
      of={page}
      sorts={{
        Action: ({ action, resource }) => `${action} ${resource.id}`,
        'Requested for': ({ principal }) => principal.id,
        Expires: ({ waitsUntil, expiresAt }) => timeOf(waitsUntil ?? expiresAt),
      }}
      search={{
        placeholder: 'Agent, user or command',
        textsOf: (one) => [one.principal.id, one.caller?.user, one.resource.id, summaryOf(one)],
      }}
      label="Agent actions"
      cursor={CURSOR}
      columns={COLUMNS}
      keyOf={({ ref }) => ref}
      empty={<Empty icon="ok" title="No agent is waiting for approval" />}
    />
  );
}

/** The state of a recorded decision's approval. Among users, only admins may read it. */
export function ApprovalStatus({ record }: { readonly record: AuditRecord }): VNode | null {
  const url = useSession().may('admin')
    ? api('GET /api/v1/decisions/{ref}', { path: { ref: record.ref } })
    : undefined;
  const approval = useResource(url).data?.approval;
  if (approval === undefined) return null;
  const data = record.data as unknown as ApprovalRequest & {
    resource: Entity & { attrs?: ApprovalRequest['context'] };
    hook?: { directory?: string; repository?: string | null } | null;
  };
  const masked = /\[hmac|"omitted":true/.test(JSON.stringify(data));
  const approvalRequest = {
    ...data,
    ...(data.hook?.directory && { directory: data.hook.directory }),
    ...(data.hook?.repository && { repository: data.hook.repository }),
    ref: record.ref,
    masked,
    resourceAttributes: data.resource.attrs ?? {},
  };
  return (
    <div class="row">
      <Badge tone={approval.status === 'pending' ? 'warning' : 'neutral'}>
        Approval: {approval.status}
      </Badge>
      {approval.by && <span class="muted">by {approval.by}</span>}
      {approval.status === 'pending' && <Buttons approvalRequest={approvalRequest} />}
      {approval.status === 'approved' && (
        <ActionButton action={settle(approvalRequest, 'withdraw')} />
      )}
    </div>
  );
}
