/** Formats the hook's standard output. Claude Code and Codex read the same format. */
import { printable } from '../../../command-line/console.js';
import type { LocalResult } from '../../../hooks/requests.js';

/** The server's response to a hook call. */
export interface HookResult {
  readonly decision: LocalResult;
  readonly reasons: readonly string[];
  readonly ref: string;
  readonly approval: string;
  readonly message: string;
  readonly action: string;
  readonly resource: { readonly type: string; readonly id: string };
  readonly observed: LocalResult;
  readonly onOutage: 'deny' | 'allow';
}

const EXPLANATIONS: Readonly<Record<string, string>> = {
  confirmation_required:
    'It needs the user’s confirmation, and this client cannot ask for one. Ask the user to run it.',
  agent_not_personal: 'This agent has no personal entry for this user in workloads.yaml.',
  approval_denied: 'An approver denied it.',
  approval_withdrawn: 'Its approval was withdrawn.',
  no_policy_permits: 'No policy permits it.',
};

/** Empty for an allowed call: an explicit `allow` would skip the user's own permission prompt. */
export function responseOf(result: Partial<HookResult>): string {
  if (result.decision === 'allow') return '';
  const hookSpecificOutput = {
    hookEventName: 'PreToolUse',
    permissionDecision: result.decision === 'confirm' ? 'ask' : 'deny',
    permissionDecisionReason: printable(sentencesOf(result).filter(Boolean).join(' ')),
  };
  return `${JSON.stringify({ hookSpecificOutput })}\n`;
}

function sentencesOf(result: Partial<HookResult>): (string | undefined)[] {
  const { decision, reasons = [], action, resource, message, ref, approval } = result;
  const what = resource ? `${action} on ${resource.type}::${JSON.stringify(resource.id)}` : 'it';
  if (decision === 'confirm') return ['Halos asks you to confirm this call.', message];
  if (decision === 'needs_approval') {
    const next = 'Tell the user, and repeat the identical call once it is approved.';
    return [`Halos: ${what} needs approval ${approval}, which is still pending.`, message, next];
  }
  const [first = ''] = reasons;
  return [
    `Halos denied ${what}: ${reasons.join(', ')} (decision ${ref}).`,
    message,
    Object.hasOwn(EXPLANATIONS, first) ? EXPLANATIONS[first] : undefined,
    'Do not try to achieve the same in another way.',
  ];
}
