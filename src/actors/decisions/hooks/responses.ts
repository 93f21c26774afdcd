/**
 * Turns the decision on a hook call into the text that the coding agent's model and its user see.
 * `halod` uses it, and so does the server for an agent that signed in directly.
 */

import type { ResponseOf } from '#client/api/operations.js';
import { confirmationAdvice } from '#coding-agents/hooks/links.js';
import type { HookPart } from '#coding-agents/parts/hook.js';
import { printable } from '#command-line/program/console.js';

/** The server's response to a hook call. */
export type HookResult = Partial<ResponseOf<'POST /api/v1/hooks/calls'>> & {
  /** Set by the hook itself: no user reads the reason. */
  readonly isInJob?: boolean;
  /** Set by the hook itself: `hooks.onOutage` has allowed the call, without a decision. */
  readonly isUnchecked?: boolean;
  /** Set by the hook itself: the file whose secret the call would drop. */
  readonly secretFile?: string;
};

export interface Reason {
  readonly text: string;
  /** The start of `text`, without the instructions for the model. */
  readonly forUser: string;
}

type Sentences = readonly (string | undefined)[];

/** The result of a call whose client no longer waits for it. */
export const CANCELED = { decision: 'deny', reasons: ['call_canceled'] } satisfies HookResult;

/** The result of a call that contains the placeholder of a hidden secret. */
export const PLACEHOLDER = {
  decision: 'deny',
  reasons: ['secret_placeholder'],
} satisfies HookResult;

const EXPLANATIONS: Readonly<Record<string, string>> = {
  confirmation_required:
    'It needs the user’s confirmation, and this client cannot ask for one. Ask the user to run it.',
  agent_not_personal: 'This agent has no personal entry for this user in workloads.yaml.',
  approval_denied: 'An approver denied it.',
  approval_withdrawn: 'Its approval was withdrawn.',
  no_policy_permits: 'No policy permits it.',
};

const JOB_EXPLANATIONS: Readonly<Record<string, string>> = {
  ...EXPLANATIONS,
  confirmation_required: 'It needs a confirmation, and no user is there to confirm it in this job.',
};

/**
 * Returns the hook's output. It is empty for an allowed call, because an explicit `allow` would
 * skip the user's own permission prompt.
 */
export function responseOf(part: Pick<HookPart, 'decisionOutput'>, result: HookResult): string {
  if (result.decision === 'allow') return '';
  const decision = result.decision === 'confirm' ? 'ask' : 'deny';
  const reason = reasonOf(result);
  return part.decisionOutput(decision, reason.text, reason.forUser);
}

export function reasonOf(result: HookResult): Reason {
  return reasonFrom(...sentencesOf(result));
}

/** Joins sentences into a reason. `instructions` are for the model alone. */
export function reasonFrom(facts: Sentences, instructions: Sentences = []): Reason {
  const join = (sentences: Sentences) => printable(sentences.filter(Boolean).join(' '));
  return { text: join([...facts, ...instructions]), forUser: join(facts) };
}

/** Nobody can approve their own call in the console, so a lone user needs the admin token. */
function approversText(approvers: readonly string[], approval: string | undefined): string {
  if (approvers.length > 0) return `It can be approved by ${approvers.join(', ')}.`;
  return (
    'No other user is an approver. The user who runs Halos can approve it in their own terminal, ' +
    `in the setup’s directory: halo approve ${approval} --reason TEXT.`
  );
}

function sentencesOf(result: HookResult): [facts: Sentences, instructions?: Sentences] {
  const {
    decision,
    reasons = [],
    action,
    resource,
    ref,
    approval,
    link,
    approvers,
    isInJob,
    secretFile,
  } = result;
  const message = secretFile ? `${result.message} File: ${secretFile}` : result.message;
  const target = resource && `${resource.type}::${JSON.stringify(resource.id)}`;
  const what = target ? `${action} on ${target}` : 'it';
  if (decision === 'confirm') {
    // A command can have many files, and a variable or a pattern can hide their names.
    const file = resource?.type === 'File' && !secretFile ? `File: ${resource.id}` : undefined;
    return [['Halos asks you to confirm this call.', message, file]];
  }
  if (decision === 'needs_approval') {
    return [
      [
        `Halos: ${what} needs approval ${approval}, which is still pending.`,
        message,
        approvers && approversText(approvers, approval),
        link && `See ${link} for its status.`,
      ],
      [
        isInJob
          ? 'Repeat the identical call to wait again, or report that it was not approved in time.'
          : 'Tell the user, and repeat the identical call once it is approved.',
      ],
    ];
  }
  const [first = ''] = reasons;
  if (first === CANCELED.reasons[0]) return [['Halos did not allow this call: it was canceled.']];
  if (first === PLACEHOLDER.reasons[0]) {
    return [
      [
        'Halos denied this call: it contains the placeholder of a hidden secret.',
        'The model never got that secret. A user who pasted it must enter it in the file.',
      ],
      [
        'If the user pasted it, finish the rest without it,',
        'and tell them exactly where to enter it.',
        'If it is from a file or variable, it is intact there: edit only the lines around it,',
        'or read it from there within a command.',
      ],
    ];
  }
  if (link !== undefined) {
    return [
      [
        `Halos: ${what} needs the user’s confirmation, and this client cannot ask for one.`,
        message,
        confirmationAdvice(link),
      ],
      [
        'Show the user this link, and do not open it yourself.',
        'Once they have confirmed, repeat the identical call in the same directory.',
        // In Codex's sandbox, `.git` is read-only, so a confirmed Git command fails there.
        'That is its only attempt, so request any sandbox permission that it needs in that call.',
        'Do not try to achieve the same in another way.',
      ],
    ];
  }
  const decided = ref === undefined ? '' : ` (decision ${ref})`;
  const explanations = isInJob ? JOB_EXPLANATIONS : EXPLANATIONS;
  // Claude Code shows its user only about 170 characters, so the explanation precedes the details.
  return [
    [
      `Halos denied ${action ?? 'this call'}.`,
      message,
      Object.hasOwn(explanations, first) ? explanations[first] : undefined,
      `Details: ${reasons.join(', ')}${target ? `, for ${target}` : ''}${decided}.`,
    ],
    ['Do not try to achieve the same in another way.'],
  ];
}
