/**
 * Evaluates a tool call that a coding agent’s hook reports before the call runs. One call can have
 * several actions: `git push && rm x` runs two programs and deletes a file. Every action is
 * evaluated, and the strictest is the "lead": the one that is recorded and, if need be, approved.
 *
 * Three things can then change the lead’s result. In observe mode, the policy’s result is recorded
 * but not enforced. A confirmation is the user’s own consent, which a rule can require. A mandate
 * is an approval that an approver signed in advance.
 */

import type { JsonObject } from '#audit/format/canonical-json.js';
import { TARGETS, withoutFacts } from '#coding-agents/hooks/facts.js';
import {
  isDecidedBy,
  knownHosts,
  knownTargetNames,
  knownTargets,
} from '#coding-agents/hooks/requests.js';
import type { Policy } from '#policy/policy.js';
import type { CanonicalRequest } from '#policy/request/request.js';
import { combined, denied, exceptionsOf, strictness } from '#policy/verdict.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { DecisionOutcome, MissingInputs, NormalizedDecide } from '../contract.js';
import type { Evaluated, Evaluation } from '../evaluation.js';
import { usesException } from '../exceptions.js';
import { agentOf } from '../owners.js';
import type { ConfirmationsDraft } from './confirmations.js';
import type { HookCall, HookOutcome, JobCall } from './contract.js';
import { sqlRulesOnly } from './gateway-tools.js';
import { guardedAction, withWarning } from './secret-guard.js';

export interface Evaluator {
  readonly evaluation: Evaluation;
  readonly confirmations: ConfirmationsDraft;
  /** Whether the request's `mandate` would allow it. */
  isMandated(action: Evaluated): boolean;
}

/**
 * Returns the verdict of each action of a call. Only a hook call can have several. `first` is the
 * request as the actor received it, which supplies the caller for every action. Changes nothing.
 */
export function evaluateActions(
  first: NormalizedDecide,
  evaluation: Evaluation,
  call: Pick<HookCall, 'requests' | 'goesToGateway'> | undefined,
): Evaluated[] {
  if (call === undefined) return [evaluation.evaluate(first)];
  const { policy } = evaluation;
  // The same command can reach another cluster a minute later. So an approval is also bound to the
  // call’s targets, such as `kubeContext=prod`, if the policy’s schema declares them.
  const targets = knownTargets(call.requests);
  const bindsTargets =
    targets.length > 0 && TARGETS.some((name) => policy.declaresContext('shell:run', name));
  const names = policy.declaresContext('shell:run', 'targets')
    ? knownTargetNames(call.requests)
    : [];
  if (policy.declaresContext('shell:run', 'destinations')) names.push(...knownHosts(call.requests));
  const boundTargets = { ...(bindsTargets && { targets }), ...(names.length > 0 && { names }) };
  const evaluate = (actionRequest: CanonicalRequest): Evaluated => {
    const request = policy.normalize(actionRequest, agentOf(first), first.arguments);
    // An approval stores an HMAC of `sent`, which has never covered the facts.
    const context = withoutFacts(actionRequest.context ?? {});
    const sent = { ...actionRequest, context: { ...boundTargets, ...context } };
    return evaluation.evaluate({ ...first, request, sent, isHookAction: true });
  };
  return call.requests.flatMap((request, at) => {
    // The first request always counts, so that every call has a result.
    if (at > 0 && !isDecidedBy(policy, request)) return [];
    const evaluated = evaluate(request);
    return call.goesToGateway ? sqlRulesOnly(evaluated, evaluation) : evaluated;
  });
}

/** The strictest action, whose verdict also names the exceptions that the others used. */
function leadOf(actions: readonly Evaluated[]): Evaluated {
  const excepted = actions.filter(({ verdict }) => usesException(verdict));
  const lead = [...excepted, ...actions].reduce((strictestSoFar, one) =>
    strictness(one.verdict) > strictness(strictestSoFar.verdict) ? one : strictestSoFar,
  );
  if (excepted.length === 0) return lead;
  const exceptions = exceptionsOf([lead, ...excepted].map(({ verdict }) => verdict));
  return { ...lead, verdict: { ...lead.verdict, exceptions } };
}

/** Whether a kill or a deprovisioning denied the action. Observe mode enforces these too. */
function isBlocked({ verdict: { cause } }: Evaluated): boolean {
  return cause?.code === 'killed' || cause?.code === 'deprovisioned';
}

/**
 * Returns the verdict of a whole call, or the inputs that the caller must add before it retries.
 *
 * 1. Picks the lead. A kill comes first; a device’s agent that the user may not use is denied. An
 *    action that could lose a hidden secret needs a confirmation (`secret-guard.ts`).
 * 2. If an action needs a confirmation and the client cannot prompt its user, the call stops here,
 *    unless the user has already confirmed it in the console.
 * 3. In observe mode, the call is allowed. So is a lead that only needs a confirmation: either the
 *    user has given it, or `hookOutcome.confirm` tells the client to prompt.
 * 4. If the call needs approval, looks for one mandate that covers every action that needs it.
 */
export function evaluateHook(
  first: NormalizedDecide,
  call: HookCall,
  evaluator: Evaluator,
): Evaluated | { readonly missing: MissingInputs } {
  const { evaluation, confirmations } = evaluator;
  const { policy } = evaluation;
  const byPolicy = evaluateActions(first, evaluation, call);
  const blocked = byPolicy.find(isBlocked);
  const isJob = 'workload' in call;
  const observes = policy.hooks.mode === 'observe';
  const guarded = guardedAction(
    call,
    !observes && !isJob,
    (request) => evaluateActions(first, evaluation, { requests: [request] })[0] as Evaluated,
  );
  if (guarded === 'unknown') return { missing: { hiddenSecret: true } };
  // Observe mode enforces the guard, but none of the policy's own results.
  const actions = guarded
    ? [...(observes ? [] : byPolicy).map((one) => withWarning(one, guarded.verdict)), guarded]
    : byPolicy;
  const canConfirm = !isJob && call.canConfirm;
  const lead =
    blocked ??
    (isJob || call.isPersonal || (observes && guarded)
      ? leadOf(actions)
      : { input: first, verdict: denied({ code: 'agent_not_personal' }), parties: [] });
  const { verdict, parties } = lead;
  const { result, cause } = verdict;
  const isObserved = observes && blocked === undefined && guarded === undefined;
  // An approval or a mandate does not replace a confirmation.
  const toConfirm =
    isObserved || result === 'deny'
      ? undefined
      : actions.find((one) => one.verdict.result === 'confirm');
  const outcomeOf = ({ request: { action, resource } }: NormalizedDecide): HookOutcome => ({
    action,
    resource: { type: resource.type, id: resource.id },
    team: evaluation.callerOf(first)?.teams[0],
    confirm: toConfirm !== undefined && canConfirm,
    observed: isObserved ? result : null,
    onOutage: blocked === undefined ? policy.hooks.onOutage : 'deny',
    ...(cause?.code === 'killed' && { kill: { kind: cause.kind, id: cause.id } }),
  });
  let hookOutcome = outcomeOf(lead.input);
  if (toConfirm !== undefined && !canConfirm) {
    // A job has no user who could confirm the call, even in the console.
    if (isJob) {
      return {
        ...toConfirm,
        input: { ...toConfirm.input, hookOutcome: outcomeOf(toConfirm.input) },
      };
    }
    const locks = confirmations.missingLocks(first, call);
    if (locks.length > 0) return { missing: { locks } };
    const confirmation = confirmations.find(first, call);
    if (confirmation === undefined) {
      const unconfirmed = { ...outcomeOf(toConfirm.input), isUnconfirmed: true } as const;
      return { ...toConfirm, input: { ...toConfirm.input, hookOutcome: unconfirmed } };
    }
    hookOutcome = { ...hookOutcome, confirmation };
  }
  const input = { ...lead.input, hookOutcome };
  if (isObserved || result === 'confirm') {
    return { input, verdict: { ...verdict, result: 'allow' }, parties };
  }
  if (result !== 'needs_approval') return { input, verdict, parties };
  if (call.mandates === undefined) return { missing: { mandatesFor: hookOutcome.resource } };
  const needingApproval = actions.filter((one) => one.verdict.result === 'needs_approval');
  const mandate = call.mandates.find((id) =>
    needingApproval.every((one) =>
      evaluator.isMandated({ ...one, input: { ...one.input, mandate: id } }),
    ),
  );
  return {
    input: { ...input, ...(mandate && { mandate }) },
    verdict: combined([...needingApproval, lead].map((one) => one.verdict)),
    parties: [...parties, ...actions.map((one) => one.input.request.resource)],
  };
}

/** Returns the policy's settings for hooks, or null unless it decides local actions. */
export function hookSettingsOf(policy: Policy | undefined): Policy['hooks'] | null {
  return policy?.actionKey('shell:run') === undefined ? null : policy.hooks;
}

const CALL_LABEL = 'hook-call';
/** The part of the HMAC that a record keeps. No caller can make that much of it collide. */
const CALL_CHARACTERS = 20;

/** The `hook` field of a decision's audit record. Approvers also need to know where a call runs. */
export function recordedHook(
  { hook, hookOutcome }: NormalizedDecide,
  decision: DecisionOutcome,
  targets: readonly string[] | undefined,
  nowMs: number,
  recorder: EvidenceRecorder,
): JsonObject | null {
  if (hook === undefined) return null;
  const { session, tool, directory, repository = null, digest } = hook;
  const { confirm = false, observed = null, confirmation } = hookOutcome ?? {};
  return {
    session,
    tool,
    confirm,
    observed,
    // The digest is keyed, so that no one can confirm a guessed command with it.
    ...(digest && { call: recorder.hmac(CALL_LABEL, digest).slice(-CALL_CHARACTERS) }),
    ...('run' in hook && recordedJob(hook, decision, nowMs)),
    ...(targets && { targets: [...targets] }),
    ...(decision === 'needs_approval' && { directory, repository }),
    ...(decision === 'allow' && confirmation && { confirmation }),
  };
}

function recordedJob(
  { run, checkout, waitMs }: JobCall,
  decision: DecisionOutcome,
  nowMs: number,
): JsonObject {
  const isWaiting = decision === 'needs_approval' && waitMs !== undefined;
  return {
    ...(run && { run: run as JsonObject }),
    ...(checkout && { checkout }),
    ...(isWaiting && { waitsUntil: eventTime(nowMs + waitMs) }),
  };
}
