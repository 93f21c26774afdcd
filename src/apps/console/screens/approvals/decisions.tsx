/** Agent actions that a policy holds until a user approves them. */

import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { visibleJson } from '#runtime/text/invisible.js';
import { asApiError, mutate, path } from '../../api/client.js';
import { useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { AuditRecord, Entity, PendingDecision } from '../../api/types.js';
import { randomKey } from '../../clock.js';
import { type Action, ActionButton, REASON } from '../../components/action.js';
import { Badge, Empty, Facts, Json, Named, Notice } from '../../components/layout.js';
import { type Column, Table, usePage } from '../../components/table.js';
import { Time } from '../../components/time.js';
import { sentenceCase } from '../../text/format.js';
import { recordHref } from '../audit/feature.js';
import { callerFacts, callerSummary } from './caller.js';

const CURSOR = 'decisions-cursor';
const DONE = { approve: 'Approved', deny: 'Denied', withdraw: 'Withdrew the approval of' } as const;

type Details = Pick<PendingDecision, 'context' | 'resourceAttributes' | 'arguments'>;
type ApprovalRequest = Details &
  Pick<PendingDecision, 'ref' | 'principal' | 'action' | 'resource' | 'masked' | 'caller'> &
  Pick<PendingDecision, 'directory' | 'repository'>;

const isEmpty = (value: object | undefined): boolean => Object.keys(value ?? {}).length === 0;

function Preview({ approvalRequest }: { readonly approvalRequest: ApprovalRequest }): VNode {
  const [exact, setExact] = useState<Details>();
  const [problem, setProblem] = useState('');
  const reveal = (): void => {
    mutate<Details>(
      { method: 'POST', url: path`/decisions/${approvalRequest.ref}/reveal` },
      randomKey(),
    ).then(
      ({ data }) => setExact(data),
      (error: unknown) => setProblem(asApiError(error).message),
    );
  };
  const { arguments: all, context, resourceAttributes } = exact ?? approvalRequest;
  const { caller, repository, directory } = approvalRequest;
  return (
    <>
      {caller && (
        <Facts of={{ ...callerFacts(caller), Repository: repository, Directory: directory }} />
      )}
      {approvalRequest.masked && exact === undefined && (
        <Notice tone="warning" title="Part of this request is hidden">
          <p>
            {problem ||
              'A hidden value can contain a command. Revealing it is saved in the audit log.'}
          </p>
          <button type="button" onClick={reveal}>
            Reveal
          </button>
        </Notice>
      )}
      {!isEmpty(all) && <Json label="Arguments" value={all} />}
      {!isEmpty(context) && <Json label="Context" value={context} />}
      {!isEmpty(resourceAttributes) && (
        <Json label="Resource attributes" value={resourceAttributes} />
      )}
    </>
  );
}

function settle(approvalRequest: ApprovalRequest, route: keyof typeof DONE): Action {
  const { ref, principal, action, resource } = approvalRequest;
  const verb = sentenceCase(route);
  return {
    title: `${verb} this action`,
    verb,
    isDestructive: route !== 'approve',
    target: [`${action} on ${resource.id}`, `Requested for ${principal.type} ${principal.id}`],
    effect: route === 'approve' && 'The agent can perform exactly this action, once.',
    fields: [REASON],
    preview: () => <Preview approvalRequest={approvalRequest} />,
    request: (body) => ({ method: 'POST', url: path`/decisions/${ref}/${route}`, body }),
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
  return (
    <>
      <ActionButton needs="approver" action={settle(approvalRequest, 'deny')} />
      <ActionButton needs="approver" look="primary" action={settle(approvalRequest, 'approve')} />
    </>
  );
}

/** The arguments, then the facts that add to them. The dialog shows every fact. */
function summaryOf(decision: PendingDecision): string {
  const { action, arguments: given, context, resourceAttributes } = decision;
  // A command's context is derived from its text and its directory, which the row already shows.
  const isCommand = action === 'shell:run' && given !== undefined && 'command' in given;
  const all = isCommand ? resourceAttributes : { ...resourceAttributes, ...context };
  // `context.arguments` only repeats some of a tool call's arguments.
  const facts = Object.entries(all ?? {}).filter(([name]) => !given || name !== 'arguments');
  const details = [...Object.entries(given ?? {}), ...facts].map(
    ([name, value]) => `${name}: ${visibleJson(value).replace(/^"(.*)"$/, '$1')}`,
  );
  // A whole HMAC would fill the two lines and hide the rest of a command.
  return details.join(' · ').replace(/\[hmac-sha256:[0-9a-f:]+\]/g, '[masked]');
}

export function Request({ decision }: { readonly decision: PendingDecision }): VNode {
  const { ref, action, resource, repository, directory } = decision;
  const title = `${action} on ${resource.id}`;
  const summary = summaryOf(decision);
  const sub = (
    <>
      <span class="clamped">{summary}</span>
      {directory && <div>In {[repository, directory].filter(Boolean).join(', ')}</div>}
    </>
  );
  return (
    <Named sub={summary && sub}>
      {useSession().may('auditor') ? <a href={recordHref(ref)}>{title}</a> : title}
    </Named>
  );
}

export function Requester({ decision }: { readonly decision: PendingDecision }): VNode {
  const { principal, caller, reasons } = decision;
  const sub = (
    <>
      {caller && <div>{callerSummary(caller)}</div>}
      Policy: {reasons.join(', ')}
    </>
  );
  return <Named sub={sub}>{principal.id}</Named>;
}

const COLUMNS: readonly Column<PendingDecision>[] = [
  ['Action', (decision) => <Request decision={decision} />],
  ['Requested for', (decision) => <Requester decision={decision} />],
  ['Expires', ({ expiresAt }) => <Time at={expiresAt} />],
  ['Actions', (decision) => <Buttons approvalRequest={decision} />, 'actions'],
];

/** For approvers only. */
export function DecisionTable(): VNode {
  const page = usePage<PendingDecision>('/approvals', {}, CURSOR);
  return (
    <Table
      of={page}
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
  const url = useSession().may('admin') ? path`/decisions/${record.ref}` : undefined;
  const approval = useResource<{ approval?: { status: string; by?: string } }>(url).data?.approval;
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
