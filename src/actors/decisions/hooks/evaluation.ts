/** Reduces the requests of a hook call to the one that is recorded and, if need be, approved. */

import type { JsonObject } from '#audit/format/canonical-json.js';
import { TARGETS, withoutFacts } from '#coding-agents/hooks/facts.js';
import {
  isDecidedBy,
  knownTargets,
  type LocalResult,
  resultOf,
  strictest,
} from '#coding-agents/hooks/requests.js';
import type { Policy } from '#policy/policy.js';
import type { CanonicalRequest } from '#policy/request/request.js';
import type { DecisionOutcome, MissingInputs, NormalizedDecide } from '../contract.js';
import { denied, type Evaluation, type Final, type Held } from '../evaluation.js';
import { isExceptionReason } from '../exceptions.js';
import { agentOf } from '../owners.js';
import type { ConfirmationsDraft } from './confirmations.js';
import type { HookCall, HookOutcome } from './contract.js';
import { eitherReading } from './readings.js';

const ALWAYS_ENFORCED = /^(?:killed|deprovisioned):/;

export interface Evaluator {
  readonly policy: Policy;
  readonly evaluation: Evaluation;
  readonly confirmations: ConfirmationsDraft;
  /** Whether the request's `mandate` would allow it. */
  isMandated(held: Held): boolean;
}

export interface Evaluated {
  readonly input: NormalizedDecide;
  readonly verdict: Final | Held;
}

export interface EvaluatedAction extends Evaluated {
  readonly result: LocalResult;
}

/** The result of each of the call's requests. Changes nothing. */
export function evaluateActions(
  first: NormalizedDecide,
  call: HookCall,
  { policy, evaluation }: Pick<Evaluator, 'policy' | 'evaluation'>,
): EvaluatedAction[] {
  const targets = knownTargets(call.requests);
  const bindsTargets =
    targets.length > 0 && TARGETS.some((name) => policy.declaresContext('shell:run', name));
  const evaluate = (whole: CanonicalRequest): Evaluated => {
    const request = policy.normalize(whole, agentOf(first), first.arguments);
    // An approval is bound to `sent`, on which replicas of release 1.0 must agree.
    const context = withoutFacts(whole.context ?? {});
    const sent = { ...whole, context: bindsTargets ? { targets, ...context } : context };
    const input = { ...first, request, sent };
    return { input, verdict: evaluation.verdict(input) };
  };
  return call.requests.flatMap((request, at) => {
    // The first request always counts, so that every call has a result.
    if (at > 0 && !isDecidedBy(policy, request)) return [];
    const worst = call.worstCases?.[at];
    const best = evaluate(request);
    const { input, verdict } = worst ? eitherReading(best, evaluate(worst)) : best;
    const result = 'policy' in verdict ? 'needs_approval' : resultOf(verdict, true);
    return { input, verdict, result } as const;
  });
}

/** The strictest action, whose reasons also name the exceptions that the others used. */
function leadOf(all: readonly EvaluatedAction[]): EvaluatedAction {
  const excepted = all.filter(({ verdict }) => verdict.reasons.some(isExceptionReason));
  if (excepted.length === 0) return strictest(all);
  const lead = strictest([...excepted, ...all]);
  const used = excepted.flatMap(({ verdict }) => verdict.reasons.filter(isExceptionReason));
  const reasons = [...new Set([...lead.verdict.reasons, ...used])];
  return { ...lead, verdict: { ...lead.verdict, reasons } };
}

export function evaluateHook(
  first: NormalizedDecide,
  call: HookCall,
  evaluator: Evaluator,
): Evaluated | { readonly missing: MissingInputs } {
  const { policy, evaluation, confirmations } = evaluator;
  const all = evaluateActions(first, call, evaluator);
  const stopped = all.find(({ verdict }) => ALWAYS_ENFORCED.test(verdict.reasons[0] ?? ''));
  const lead =
    stopped ??
    (call.isPersonal
      ? leadOf(all)
      : ({ input: first, verdict: denied('agent_not_personal'), result: 'deny' } as const));
  const { verdict, result } = lead;
  const isObserved = policy.hooks.mode === 'observe' && stopped === undefined;
  // An approval or a mandate does not replace a confirmation.
  const toConfirm =
    isObserved || result === 'deny' ? undefined : all.find((one) => one.result === 'confirm');
  const outcomeOf = ({ request: { action, resource } }: NormalizedDecide): HookOutcome => ({
    action,
    resource: { type: resource.type, id: resource.id },
    team: evaluation.callerOf(first)?.teams[0],
    confirm: toConfirm !== undefined && call.canConfirm,
    observed: isObserved ? result : null,
    onOutage: stopped === undefined ? policy.hooks.onOutage : 'deny',
  });
  let hookOutcome = outcomeOf(lead.input);
  if (toConfirm !== undefined && !call.canConfirm) {
    const locks = confirmations.missingLocks(first, call);
    if (locks.length > 0) return { missing: { locks } };
    const confirmation = confirmations.find(first, call);
    if (confirmation === undefined) {
      const unconfirmed = { ...outcomeOf(toConfirm.input), isUnconfirmed: true } as const;
      const input = { ...toConfirm.input, hookOutcome: unconfirmed };
      return { input, verdict: toConfirm.verdict };
    }
    hookOutcome = { ...hookOutcome, confirmation };
  }
  const input = { ...lead.input, hookOutcome };
  if (isObserved || result === 'confirm') {
    const reasons = verdict.reasons.slice(result === 'confirm' ? 1 : 0);
    return { input, verdict: { decision: 'allow', reasons } };
  }
  if (!('policy' in verdict)) return { input, verdict };
  if (call.mandates === undefined) return { missing: { mandatesFor: hookOutcome.resource } };
  const held = all.flatMap((one) => ('policy' in one.verdict ? one.verdict : []));
  const mandate = call.mandates.find((id) =>
    held.every((one) => evaluator.isMandated({ ...one, input: { ...one.input, mandate: id } })),
  );
  const whole = { ...input, ...(mandate && { mandate }) };
  const reasons = [...new Set([...held, verdict].flatMap((one) => one.reasons))];
  const parties = [...verdict.parties, ...all.map((one) => one.input.request.resource)];
  return { input: whole, verdict: { policy, input: whole, reasons, parties } };
}

/** Null unless the policy decides local actions. */
export function hookSettingsOf(policy: Policy | undefined): Policy['hooks'] | null {
  return policy?.actionKey('shell:run') === undefined ? null : policy.hooks;
}

/** The `hook` field of a decision's audit record. Approvers also need to know where a call runs. */
export function recordedHook(
  { hook, hookOutcome }: NormalizedDecide,
  decision: DecisionOutcome,
): JsonObject | null {
  if (hook === undefined) return null;
  const { session, tool, directory, repository = null } = hook;
  const { confirm = false, observed = null, confirmation } = hookOutcome ?? {};
  return {
    session,
    tool,
    confirm,
    observed,
    ...(decision === 'needs_approval' && { directory, repository }),
    ...(decision === 'allow' && confirmation && { confirmation }),
  };
}
