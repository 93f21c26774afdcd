/**
 * The table cells that summarize a call that waits for approval. They are separate from
 * `decisions.tsx`, so that My access can show them without downloading the approval dialogs.
 */

import type { VNode } from 'preact';
import { linesOf } from '#actors/decisions/approval-lines.js';
import { useSession } from '../../api/session.js';
import type { PendingDecision } from '../../api/types.js';
import { Named } from '../../components/layout.js';
import { recordHref } from '../audit/feature.js';
import { Summary } from '../call-summary.js';
import { callerSummary } from './caller.js';

export function summaryOf(decision: PendingDecision): string {
  const details = linesOf(decision.action, decision);
  // A whole HMAC would fill the two lines and hide the rest of a command.
  return details.join(' · ').replace(/\[hmac-sha256:[0-9a-f:]+\]/g, '[masked]');
}

export function Request({ decision }: { readonly decision: PendingDecision }): VNode {
  const { ref, action, resource, repository, directory } = decision;
  const title = `${action} on ${resource.id}`;
  const lines = summaryOf(decision);
  const { summary } = decision;
  // A call that is not a command can have a context and attributes, which its approver must see.
  const isCommand = summary?.command !== undefined;
  const sub = (
    <>
      {!isCommand && <span class="clamped">{lines}</span>}
      {summary && <Summary of={summary} omitsInput={!isCommand} />}
      {directory && <div>In {[repository, directory].filter(Boolean).join(', ')}</div>}
    </>
  );
  return (
    <Named sub={sub}>
      {useSession().may('auditor') ? <a href={recordHref(ref)}>{title}</a> : title}
    </Named>
  );
}

export function Requester({ decision }: { readonly decision: PendingDecision }): VNode {
  const { principal, caller, reasons, summary } = decision;
  const sub = (
    <>
      {caller && <div>{callerSummary(caller)}</div>}
      {summary === undefined && `Policy: ${reasons.join(', ')}`}
    </>
  );
  return <Named sub={sub}>{principal.id}</Named>;
}
