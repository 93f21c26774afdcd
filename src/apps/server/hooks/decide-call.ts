/**
 * Decides one tool call that a coding agent's hook reports. On a device, that agent is the
 * principal, and acts for the device's user. In a job, the principal is the workload's agent.
 *
 * Each action of the call becomes a request, and the decisions actor returns the strictest result.
 * The call is then recorded in the activity log, and a stopped call gets a link at which its user
 * can act.
 *
 * An action is one effect of the call, such as `shell:run` or `file:write`. A job is a CI run or a
 * pod, and its workload is the entry in `workloads.yaml` that it runs as.
 */

import { hash } from 'node:crypto';
import type { Infer } from 'superstruct';
import { agents } from '#actors/agents/contract.js';
import type { RecordedCall } from '#actors/calls/contract.js';
import { recordCall } from '#actors/calls/records/record-call.js';
import { killMessage } from '#actors/catalog/kill-reasons.js';
import { jobCaller } from '#actors/decisions/callers.js';
import { type Decide, type Decided, decisions } from '#actors/decisions/contract.js';
import { decide, type Redemption } from '#actors/decisions/decision-flow.js';
import { messageWithLink } from '#actors/decisions/exceptions.js';
import type { JobCall } from '#actors/decisions/hooks/contract.js';
import type { Requester } from '#actors/devices/requester.js';
import type { KillTarget } from '#actors/kill-list/contract.js';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { rulesOf } from '#client/calls/call-rules.js';
import type { CallOutcome } from '#client/calls/outcomes.js';
import { WAITING_PATH } from '#coding-agents/hooks/links.js';
import { localRequest } from '#coding-agents/hooks/requests.js';
import { senderOf } from '#coding-agents/hooks/sender.js';
import { principalOf, type RouteContext } from '#http/routes/route.js';
import { isOnHostedRunner, type Job } from '#identity/job.js';
import { checkedArguments } from '#policy/request/arguments.js';
import { toolLabel } from '#summaries/displayed-names.js';
import { requestsOf } from './facts.js';
import type { hookCall, hookResult } from './schemas.js';
import { type FileFacts, secretRisksOf } from './secret-risks.js';

type Result = Infer<typeof hookResult>;
type SentCall = Infer<typeof hookCall> &
  FileFacts & {
    readonly sender?: string;
    /** Shared by the attempts of one call. */
    readonly id?: string | undefined;
  };
type Device = Extract<Requester, { type: 'device' }>;
/** What the hook reported, apart from who it is. */
type Reported = Omit<JobCall, 'workload' | 'agent' | 'run' | 'checkout' | 'waitMs'>;
type Identity = Pick<Decide, 'caller' | 'credential' | 'hook'>;

const OUTCOMES = {
  allow: 'ok',
  confirm: 'confirmation_required',
  needs_approval: 'approval_pending',
  deny: 'policy_denied',
} as const satisfies Record<string, CallOutcome>;
const OBSERVED_OUTCOMES = {
  allow: 'ok',
  confirm: 'would_confirm',
  needs_approval: 'would_need_approval',
  deny: 'would_deny',
} as const satisfies Record<string, CallOutcome>;

export async function decideHookCall(
  call: SentCall,
  caller: Device | Job,
  context: RouteContext,
): Promise<Result> {
  const { session, tool, directory, repository } = call;
  // The body is part of the digest, so that another call under the same ID shares nothing.
  const digest = call.id === undefined ? undefined : hash('sha256', JSON.stringify(call));
  const isJob = 'workload' in caller;
  const agent = isJob ? caller.agent : call.agent;
  const job = isJob
    ? { workload: caller.workload, hostedRunner: isOnHostedRunner(caller.run) }
    : undefined;
  const principal = { type: 'Agent', id: agent };
  const policyRequests = requestsOf(principal, call, job);
  const [request] = policyRequests.requests;
  const client = call.sender === undefined ? {} : { client: call.sender };
  const origin = isJob
    ? caller.run && { run: caller.run }
    : { user: caller.user, device: caller.id };
  const callFields = { kind: 'hook', agent, session, ...origin, ...client } as const;
  // The call has no actions, as when a gateway decides it. Only note that the session's hook runs.
  if (request === undefined) {
    const owner = isJob ? { workload: caller.workload } : { device: caller.id, user: caller.user };
    await context.ask(decisions).noteHook({ agent, session, ...owner });
    const requestId = `req_${Buffer.from(context.random.bytes(12)).toString('hex')}`;
    recordCall(
      context,
      { ...callFields, requestId, tool, outcome: 'ok' },
      attemptKey(digest, owner),
    );
    return { decision: 'allow', reasons: [] };
  }
  const risks = secretRisksOf(call, (one) =>
    localRequest(principal, one, directory, call.project, job),
  );
  const reported = {
    digest,
    session,
    tool,
    sender: senderOf(callFields),
    directory,
    repository,
    ...policyRequests,
    ...(risks.length > 0 && { risks }),
  };
  const input = {
    request,
    arguments: checkedArguments(call.arguments as JsonObject),
    ...(isJob ? inJob(caller, call, reported) : await onDevice(caller, call, reported, context)),
  };
  const decided = await decide(context.ask, input, redemptionOf(digest, input.caller));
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
  const facts = {
    ...callFields,
    requestId: ref,
    decision: ref,
    ...(hook?.team && { team: hook.team }),
  };
  if (!decided.isReplay) {
    const activity = activityOf(tool, names, result, hook?.kill);
    const key = attemptKey(digest, [
      input.caller,
      approval,
      result.decision,
      result.reasons,
      activity.outcome,
    ]);
    recordCall(context, { ...facts, ...activity, ...(command && { command }) }, key);
  }
  if (exceptable !== undefined) {
    result.message = messageWithLink(message, exceptable, context.signIn.settings.origin);
  }
  if (hook?.kill) result.message = await killMessage(hook.kill, context.ask);
  // The links lead to a user's own pages, and a job has no user.
  if (isJob) return result;
  return { ...result, ...(await nextStep(decided, caller.user, context)) };
}

/** Equal for the attempts of a call only if their caller and result are equal too. */
function attemptKey(digest: string | undefined, facts: unknown): string | undefined {
  return digest && hash('sha256', digest + JSON.stringify(facts), 'base64url');
}

/** Lets the attempts of a call share one approval, confirmation or use of a mandate. */
function redemptionOf(
  digest: string | undefined,
  caller: Decide['caller'],
): Redemption | undefined {
  if (digest === undefined) return undefined;
  return {
    idempotency: () => ({ principal: principalOf(caller), call: `hook ${digest}`, bodyHmac: '' }),
  };
}

async function onDevice(
  caller: Device,
  { agent, canConfirm = false }: SentCall,
  reported: Reported,
  { ask }: RouteContext,
): Promise<Identity> {
  const { id: device, user } = caller;
  const scope = await ask(agents).personalScope({ agent, user, device });
  return {
    caller,
    credential: {
      caller: { user, device, agent, chain: [agent] },
      agent: { user, actor: agent, actors: [agent], depth: 0, scope: scope?.toSorted() ?? [] },
    },
    hook: { device, user, agent, canConfirm, isPersonal: scope !== null, ...reported },
  };
}

function inJob(job: Job, { checkout, waitSeconds }: SentCall, reported: Reported): Identity {
  const { workload, agent, scope, root, run } = job;
  const waitMs = waitSeconds === undefined ? undefined : waitSeconds * 1_000;
  return {
    caller: jobCaller(job),
    credential: {
      caller: { workload, agent, chain: [agent], root },
      agent: { actor: agent, actors: [agent], depth: 0, scope: scope.toSorted() },
    },
    hook: { workload, agent, run, checkout, waitMs, ...reported },
  };
}

/** Where the user can act on a call that was stopped. */
async function nextStep(
  { decision, ref, isConfirmable }: Decided,
  user: string,
  { ask, signIn }: RouteContext,
): Promise<Partial<Result>> {
  const { origin } = signIn.settings;
  if (decision === 'needs_approval') {
    const approvers = [...(await ask(decisions).approvers(user))];
    return { link: origin + WAITING_PATH, approvers };
  }
  return isConfirmable ? { link: `${origin}/console/confirm/${ref}` } : {};
}

/** The call record's tool and outcome. `names` are the call's programs and hosts, masked. */
function activityOf(
  tool: string,
  names: readonly string[],
  { decision, observed, reasons, message, action }: Result,
  kill: KillTarget | undefined,
): Pick<RecordedCall, 'tool' | 'outcome' | 'reason' | 'kill' | 'rules'> {
  const label = toolLabel(tool, names);
  const outcome = observed === undefined ? OUTCOMES[decision] : OBSERVED_OUTCOMES[observed];
  if (outcome === 'ok') return { tool: label, outcome, ...(message && { reason: message }) };
  if (kill) return { tool: label, outcome: 'killed', kill: `${kill.kind}:${kill.id}` };
  const reason = `${action ?? tool}: ${reasons.join(', ')}. ${message ?? ''}`.trim();
  const rules = rulesOf(reasons);
  return { tool: label, outcome, reason, ...(rules && { rules }) };
}
