/**
 * Decides one tool call that a coding agent's hook reports. The agent is the principal, and acts
 * for the device's user.
 */

import type { Infer } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import type { RecordedCall } from '#actors/calls/contract.js';
import { recordCall } from '#actors/calls/records/record-call.js';
import { killMessage } from '#actors/catalog/kill-reasons.js';
import { type Decided, decisions } from '#actors/decisions/contract.js';
import { decide } from '#actors/decisions/decision-flow.js';
import { messageWithLink } from '#actors/decisions/exceptions.js';
import type { Requester } from '#actors/devices/requester.js';
import type { KillTarget } from '#actors/kill-list/contract.js';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { rulesOf } from '#client/calls/call-rules.js';
import { confirmationAdvice, WAITING_PATH } from '#coding-agents/hooks/links.js';
import { httpProblems } from '#http/problems/problems.js';
import type { RouteContext } from '#http/routes/route.js';
import { checkedArguments } from '#policy/request/arguments.js';
import { problemError } from '#runtime/problem.js';
import { requestsOf } from './facts.js';
import type { hookCall, hookResult } from './schemas.js';

type Result = Infer<typeof hookResult>;

const OUTCOMES = {
  allow: 'ok',
  confirm: 'confirmation_required',
  needs_approval: 'approval_pending',
  deny: 'policy_denied',
} as const;
const OBSERVED_OUTCOMES = {
  allow: 'ok',
  confirm: 'would_confirm',
  needs_approval: 'would_need_approval',
  deny: 'would_deny',
} as const;

export async function decideHookCall(
  call: Infer<typeof hookCall> & { readonly sender?: string },
  caller: Extract<Requester, { type: 'device' }>,
  context: RouteContext,
): Promise<Result> {
  const { agent, session, tool, directory, repository, canConfirm = false } = call;
  const { id: device, user } = caller;
  const principal = { type: 'Agent', id: agent };
  const readings = requestsOf(principal, call);
  const [request] = readings.requests;
  const client = call.sender === undefined ? {} : { client: call.sender };
  const shown = { kind: 'hook', user, agent, device, session, ...client } as const;
  if (request === undefined) {
    await context.ask(decisions).noteHook({ device, user, agent, session });
    const requestId = `req_${Buffer.from(context.random.bytes(12)).toString('hex')}`;
    recordCall(context, { ...shown, requestId, tool, outcome: 'ok' });
    return { decision: 'allow', reasons: [] };
  }
  if (context.settings.isAwaited) throw problemError(httpProblems.stale);
  const scope = await context.ask(agents).personalScope({ agent, user, device });
  const decided = await decide(context.ask, {
    request,
    caller,
    credential: {
      caller: { user, device, agent, chain: [agent] },
      agent: { user, actor: agent, actors: [agent], depth: 0, scope: scope?.toSorted() ?? [] },
    },
    arguments: checkedArguments(call.arguments as JsonObject),
    hook: {
      device,
      user,
      agent,
      session,
      tool,
      directory,
      repository,
      canConfirm,
      ...readings,
      isPersonal: scope !== null,
    },
  });
  const { ref, approval, mandate, message, exceptable, hook } = decided;
  const result: Result = {
    decision: decided.decision === 'allow' && hook?.confirm ? 'confirm' : decided.decision,
    reasons: [...decided.reasons],
    ref,
    approval,
    mandate,
    message,
    action: hook?.action,
    resource: hook?.resource,
    observed: hook?.observed ?? undefined,
    onOutage: hook?.onOutage,
  };
  const { names = [], command } = decided.activity ?? {};
  const facts = { ...shown, requestId: ref, decision: ref, ...(hook?.team && { team: hook.team }) };
  recordCall(context, {
    ...facts,
    ...activityOf(tool, names, result, hook?.kill),
    ...(command && { command }),
  });
  if (exceptable !== undefined) {
    result.message = messageWithLink(message, exceptable, context.signIn.settings.origin);
  }
  if (hook?.kill) result.message = await killMessage(hook.kill, context.ask);
  return { ...result, ...(await nextStep(decided, call, user, context)) };
}

/** Where the user can act on a call that was stopped. */
async function nextStep(
  { decision, ref, message = '', isConfirmable }: Decided,
  call: Infer<typeof hookCall>,
  user: string,
  { ask, signIn }: RouteContext,
): Promise<Partial<Result>> {
  const { origin } = signIn.settings;
  if (decision === 'needs_approval') {
    const approvers = [...(await ask(decisions).approvers(user))];
    return { link: origin + WAITING_PATH, approvers };
  }
  if (!isConfirmable) return {};
  const link = `${origin}/console/confirm/${ref}`;
  if (call.project !== undefined) return { link };
  // `halod` 1.0 shows only the message, so the link gets half of its 1,000 characters.
  const start = message.slice(0, 500).toWellFormed();
  return { link, message: `${start} ${confirmationAdvice(link)}`.trim() };
}

/** The call record's tool and outcome. `names` are the call's programs and hosts, masked. */
function activityOf(
  tool: string,
  names: readonly string[],
  { decision, observed, reasons, message, action }: Result,
  kill: KillTarget | undefined,
): Pick<RecordedCall, 'tool' | 'outcome' | 'reason' | 'kill' | 'rules'> {
  const label = names.length === 0 ? tool : `${tool}: ${names.join(', ')}`;
  const outcome = observed === undefined ? OUTCOMES[decision] : OBSERVED_OUTCOMES[observed];
  if (outcome === 'ok') return { tool: label, outcome, ...(message && { reason: message }) };
  if (kill) return { tool: label, outcome: 'killed', kill: `${kill.kind}:${kill.id}` };
  const reason = `${action ?? tool}: ${reasons.join(', ')}. ${message ?? ''}`.trim();
  const rules = rulesOf(reasons);
  return { tool: label, outcome, reason, ...(rules && { rules }) };
}
