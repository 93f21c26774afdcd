/**
 * Evaluates a hook call for an MCP tool that a gateway will decide too. A gateway does not see the
 * fact `sql`, and has no observe mode or confirmations. So the hook applies only the rules about
 * SQL, and leaves the others to the gateway. A rule counts as one about SQL if it stops the call
 * with that fact but not without it.
 */

import type { JsonObject } from '#audit/format/canonical-json.js';
import type { PolicyRequest } from '#policy/request/request.js';
import { reported, strictest, type Verdict } from '#policy/verdict.js';
import type { NormalizedDecide } from '../contract.js';
import type { Evaluated, Evaluation } from '../evaluation.js';

/** Stands in for the caller, because the hook does not know which gateway will get the call. */
const ANY_GATEWAY = { type: 'gateway', id: '' } as const;
const LEFT_TO_GATEWAY: Verdict = { result: 'allow', rules: [] };

/** Returns the verdict of the rules about SQL. `local` is the call's evaluation as a local tool. */
export function sqlRulesOnly(local: Evaluated, evaluation: Evaluation): Evaluated {
  const { input, verdict } = local;
  const code = verdict.cause?.code;
  if (code === 'killed' || code === 'deprovisioned') return local;
  const verdictOf = (one: NormalizedDecide): Verdict => evaluation.evaluate(one).verdict;
  const remote = atGateway(input, evaluation);
  const ofGateway = verdictOf(without(remote, 'sql'));
  // Both readings count, because a rule about SQL can require `local`, and a ban on local tools
  // can hide one that does not.
  const added = [
    ...restrictionAdded(ofGateway, verdictOf(remote)),
    ...restrictionAdded(verdictOf(without(input, 'sql')), verdict),
  ];
  // The gateway's approver sees the statement, so one approval covers both rules, as it does
  // for a local tool.
  const isHeld = ofGateway.result === 'needs_approval';
  const own = added.filter(({ result }) => result === 'deny' || !isHeld);
  if (own.length > 0) return { ...local, verdict: strictest(own) };
  return verdict.result === 'allow' ? local : { ...local, verdict: LEFT_TO_GATEWAY };
}

/** `withSql`, if it stops the call for a reason that `plain` lacks. */
function restrictionAdded(plain: Verdict, withSql: Verdict): Verdict[] {
  if (withSql.result === 'allow') return [];
  const known = reported(plain).reasons;
  return reported(withSql).reasons.every((reason) => known.includes(reason)) ? [] : [withSql];
}

/**
 * The request as a gateway would make it, but with `sql`. A client can change a name's spelling,
 * and a permit covers only the gateway's, so this takes the first spelling that has a permit.
 */
function atGateway(input: NormalizedDecide, evaluation: Evaluation): NormalizedDecide {
  const own = { ...without(input, 'local'), caller: ANY_GATEWAY };
  const { request } = own;
  const others = evaluation.policy.aliasesOf(request).map((id) => {
    const renamed: PolicyRequest = { ...request, resource: { ...request.resource, id } };
    return { ...own, request: renamed };
  });
  if (others.length === 0) return own;
  const hasPermit = (one: NormalizedDecide): boolean =>
    evaluation.evaluate(without(one, 'sql')).verdict.cause?.code !== 'no_policy_permits';
  return [own, ...others].find(hasPermit) ?? own;
}

function without(input: NormalizedDecide, fact: 'sql' | 'local'): NormalizedDecide {
  const { [fact]: _omitted, ...context }: JsonObject = input.request.context ?? {};
  return { ...input, request: { ...input.request, context } };
}
