/** Derives a replica's policy metrics and its readiness from what the decisions actor reports. */

import type { MetricFamily, Sample } from '#http/metrics/families.js';
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import { decisions, type PolicyFacts } from './contract.js';

type Actors = readonly { readonly name: string; readonly facts: unknown }[];

/** Returns what the decisions actor reports, or undefined while its thread is unresponsive. */
export function policyFacts(actors: Actors): PolicyFacts | undefined {
  const found = actors.find(({ name }) => name === decisions.name);
  const facts = found?.facts as PolicyFacts | undefined;
  return facts !== undefined && 'configured' in facts ? facts : undefined;
}

/** Whether the replica has no policy, because its directory is invalid. */
export function hasRejectedFirstPolicy(actors: Actors): boolean {
  const facts = policyFacts(actors);
  return facts?.digest === null && facts.issues.some(({ severity }) => severity === 'error');
}

/** Returns why the replica is not ready: with a policy directory, it needs a valid policy. */
export function policyProblems(actors: Actors): string[] {
  const facts = policyFacts(actors);
  if (facts === undefined || !facts.configured || facts.digest !== null) return [];
  const [issue] = facts.issues;
  if (issue === undefined) return ['no policy has been loaded yet'];
  return [`no valid policy: ${issue.file}:${issue.line}:${issue.column} ${issue.code}`];
}

/** Returns the policy's metrics, or none while the actor's thread is unresponsive. */
export function policyFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const facts = policyFacts(actors);
  if (facts === undefined) return [];
  const one = (value: number): Sample[] => [{ labels: {}, value }];
  return [
    {
      name: 'halo_policy_in_force',
      help: 'Always 1, labeled with the digest of the active policy; absent without a policy.',
      type: 'gauge',
      samples: facts.digest === null ? [] : [{ labels: { digest: facts.digest }, value: 1 }],
    },
    {
      name: 'halo_policy_accepted_total',
      help: 'Versions of the policy directory that were accepted.',
      type: 'counter',
      samples: one(facts.accepted),
    },
    {
      name: 'halo_policy_refused_total',
      help: 'Rejected versions of the policy directory; the last valid policy stays active.',
      type: 'counter',
      samples: one(facts.refused),
    },
    {
      name: 'halo_policy_evaluations_total',
      help: 'Requests for which the active policy had no cached verdict. A new policy resets it.',
      type: 'counter',
      samples: one(facts.evaluations),
    },
    {
      name: 'halo_policy_stale',
      help: '1 while the newest version of the policy directory is not the active policy.',
      type: 'gauge',
      samples: one(facts.issues.some(({ severity }) => severity === 'error') ? 1 : 0),
    },
  ];
}
