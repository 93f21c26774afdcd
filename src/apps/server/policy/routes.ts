/**
 * The routes that describe the active policy: where it came from, its mode, and what each rule has
 * stopped.
 */

import { resolve } from 'node:path';
import { calls } from '#actors/calls/contract.js';
import { ANY_RULE, RULE_OUTCOMES, type RuleCount } from '#actors/calls/rules/rule-counts.js';
import { decisions } from '#actors/decisions/contract.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, rolesOf } from '#http/routes/route.js';
import { mayActAs } from '#identity/roles.js';
import { checkPolicyOrigin } from '../overview/policy-origin-check.js';
import { policyRules, policySummary } from './schemas.js';
import { getPolicyTrial } from './trial-route.js';

const getActivePolicy = defineRoute({
  operationId: 'getActivePolicy',
  summary: 'Get the active policy’s origin, and whether hooks observe or enforce',
  method: 'GET',
  path: '/api/v1/policy',
  callers: ['viewer'],
  answers: [
    {
      status: 200,
      description: 'Empty if the server has no policy directory. `directory` requires `auditor`.',
      body: policySummary,
    },
  ],
  caching: 'private-entity-tag',
  handle: async ({ caller }, context) => {
    const policy = await context.ask(decisions).activePolicy();
    if (policy === null) return { status: 200, info: {} };
    const { digest, acceptedAtMs, hooks, rules } = policy;
    const directory = mayActAs(rolesOf(caller), 'auditor') && context.policyDir;
    const info = {
      digest,
      acceptedAtMs,
      rules: rules.length,
      hooks: hooks ?? undefined,
      directory: directory ? resolve(directory) : undefined,
      commit: (await checkPolicyOrigin(context)).policyCommit,
    };
    return { status: 200, info };
  },
});

/**
 * Groups the counts by rule. Each rule's counts are in the order of `RULE_OUTCOMES`, so that the
 * entity tag is stable.
 */
function byRule(counts: readonly RuleCount[]): Map<string, RuleCount[]> {
  const rank = ({ outcome }: RuleCount): number => RULE_OUTCOMES.indexOf(outcome);
  const ranked = counts.toSorted((one, other) => rank(one) - rank(other));
  return Map.groupBy(ranked, ({ rule }) => rule);
}

const listPolicyRules = defineRoute({
  operationId: 'listPolicyRules',
  summary: 'List the active policy’s rules, with the calls that each stopped in seven days',
  method: 'GET',
  path: '/api/v1/policy/rules',
  callers: ['auditor'],
  answers: [
    {
      status: 200,
      description: 'The rules, then other reasons that stopped calls. `total` counts a call once.',
      body: policyRules,
    },
  ],
  problems: [httpProblems.stale],
  caching: 'private-entity-tag',
  handle: async (_call, { ask }) => {
    const [policy, { sinceMs, counts }] = await Promise.all([
      ask(decisions).activePolicy(),
      ask(calls).ruleCounts(),
    ]);
    const stopped = byRule(counts);
    const rules = policy?.rules ?? [];
    const listed = new Set([ANY_RULE, ...rules.map(({ id }) => id)]);
    const others = [...stopped.keys()].filter((id) => !listed.has(id)).sort();
    const items = [...rules, ...others.map((id) => ({ id }))].map((rule) => ({
      ...rule,
      stopped: stopped.get(rule.id) ?? [],
    }));
    const total = stopped.get(ANY_RULE) ?? [];
    return { status: 200, info: { digest: policy?.digest, sinceMs, items, total } };
  },
});

export const activePolicyRoutes = [getActivePolicy, listPolicyRules, getPolicyTrial];
