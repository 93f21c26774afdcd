/**
 * Errors in the form that Claude Code and Codex show to their users. Both retry or hide most of the
 * usual statuses; `docs/internals/adr/0034-errors-for-coding-agents.md` has what each one does.
 */
import type { IncomingMessage } from 'node:http';
import { type ErrorCode, FOREIGN_KEY, type Rejection, SEE_MY_ACCESS } from '../errors.js';

export type CodingAgent = 'claude-code' | 'codex';

/** Matches its `User-Agent`. */
export const CLAUDE_CODE_AGENT = /^claude-(cli|code)\//;
/** Failed Dependency. Claude Code neither retries it nor takes it for a failed login. */
const SHOWN_BY_CLAUDE_CODE = 424;
/** Codex retries every other status, or replaces its message. */
const SHOWN_BY_CODEX = 400;
/** Upgrade Required. After it, Codex replaces a WebSocket connection with HTTP. */
const NO_WEBSOCKET = 426;
const SESSION_ID = /^[0-9a-f-]{36}$/;

const ASK_ADMINISTRATOR = 'Ask your Halos administrator.';
const DIAGNOSE = 'Run `halod status`, and restart this client once the cause is fixed.';

/** What the user can do. The other codes' messages already include that. */
const ADVICE: Partial<Record<ErrorCode, string>> = {
  credential_missing:
    'If halod provides it, Halos is unavailable, or this device, user or agent is killed or ' +
    'revoked. Run `halod status` to see which.',
  credential_invalid: DIAGNOSE,
  agent_required: 'Run `halod setup` for this client.',
  killed: 'Only a Halos administrator can lift a kill.',
  posture_noncompliant: 'Run `halod status` to check again.',
  posture_unknown: DIAGNOSE,
  policy_denied: 'If you need it, request access or ask your Halos administrator.',
  provider_tool_denied: 'Continue without it, or ask your Halos administrator to allow it.',
  price_missing: 'Choose another model, or ask your Halos administrator to add a price.',
  model_not_found: 'Choose another model.',
  budget_subject_missing: ASK_ADMINISTRATOR,
  insufficient_quota: 'To ask for more, use the link or run `halod budget request`.',
  prompt_cap_reached: 'For a long task, raise your cap with the link or `halod budget cap`.',
  gateway_misconfigured: ASK_ADMINISTRATOR,
  internal_error: ASK_ADMINISTRATOR,
  provider_key_refused: ASK_ADMINISTRATOR,
  provider_response_invalid: ASK_ADMINISTRATOR,
};
/** The console screen that helps most. Default: the call's own record. */
const SCREENS: Partial<Record<ErrorCode, string>> = {
  credential_missing: 'me',
  credential_invalid: 'me',
  agent_required: 'me',
  posture_noncompliant: 'me',
  posture_unknown: 'me',
  insufficient_quota: 'me/budgets',
  prompt_cap_reached: 'me/budgets',
  rate_limit_exceeded: 'me/budgets',
  gateway_misconfigured: 'me',
  model_not_found: 'models',
  price_missing: 'models',
};

/** Untrusted, so it may change only how an error is presented. */
export function codingAgentOf({ headers }: IncomingMessage): CodingAgent | undefined {
  const { originator = '', 'user-agent': userAgent = '' } = headers;
  if (CLAUDE_CODE_AGENT.test(userAgent)) return 'claude-code';
  // Codex takes its name from its front end, but each of them sends the turn's metadata.
  const isCodex = [originator, userAgent].some((name) => /^codex/i.test(String(name)));
  return isCodex || 'x-codex-turn-metadata' in headers ? 'codex' : undefined;
}

/** The status of a model route's error for this caller. */
export function statusFor(request: IncomingMessage, rejection: Rejection): number {
  const { code, status, isTransient, isRenewable } = rejection;
  const agent = codingAgentOf(request);
  // After a 401, both clients run their credential helper again.
  if (agent === undefined || isRenewable) return status;
  if (agent === 'codex' && request.headers.upgrade === 'websocket') return NO_WEBSOCKET;
  if (agent === 'codex') return isTransient && status >= 500 ? status : SHOWN_BY_CODEX;
  // Claude Code responds to this 401 by showing why its credential helper failed.
  if (code === 'credential_missing') return status;
  return status === 401 || status === 403 ? SHOWN_BY_CLAUDE_CODE : status;
}

/** MCP clients respond to a 403 by asking their user to sign in. */
export function mcpStatusFor(request: IncomingMessage, status: number): number {
  return status === 403 && codingAgentOf(request) !== undefined ? SHOWN_BY_CLAUDE_CODE : status;
}

/** The message with its source, the next step and a link. Terminals show its start first. */
export function explanation(
  request: IncomingMessage,
  rejection: Rejection,
  requestId: string,
  serverUrl: string,
): string {
  const { code, status, isTransient } = rejection;
  const message = rejection.message.replace(SEE_MY_ACCESS, '');
  const verb = status < 500 ? 'denied' : 'could not complete';
  const sentences = [
    message.startsWith('Halos ') ? '' : `Halos ${verb} this call.`,
    /[.!?]$/.test(message) ? message : `${message}.`,
  ];
  if (isTransient && status >= 500) {
    // The console is probably unavailable too.
    sentences.push('Try again shortly. If this lasts, tell your Halos administrator.');
  } else {
    const screen = SCREENS[code] ?? `me/activity?requestId=${requestId}`;
    const advice = resumedSessionAdvice(request, rejection) ?? ADVICE[code] ?? '';
    sentences.push(advice, `See ${serverUrl}/console/${screen}`);
  }
  return sentences.filter(Boolean).join(' ');
}

/** Codex resumes a session with its old provider's key, and `codex fork` does not list it. */
function resumedSessionAdvice(
  request: IncomingMessage,
  { message }: Rejection,
): string | undefined {
  const session = String(request.headers['session-id'] ?? request.headers['session_id']);
  const isResumed = message === FOREIGN_KEY && codingAgentOf(request) === 'codex';
  if (!isResumed || !SESSION_ID.test(session)) return undefined;
  return `If this session began before Halos was set up, run \`codex fork ${session}\`.`;
}
