/** The replicas of the installation, for the overview and the System screen. */

import { leader, type ReplicaStatus, type Replicas } from '#actors/leader/contract.js';
import { replicaList } from '#actors/leader/schemas.js';
import { defineRoute } from '#http/routes/route.js';
import { HOUR_MS } from '#runtime/time/units.js';
import { replicaStatusOf } from '../replica-status.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';

/**
 * How long a vanished replica is a problem: long enough to be noticed. The System screen keeps it
 * for a day.
 */
const VANISHED_REPORTED_MS = HOUR_MS;
/** The most vanished replicas that the route lists. A crash loop can leave many more. */
const VANISHED_LISTED_MAX = 50;

interface KnownReplicas extends Replicas {
  readonly running: readonly (ReplicaStatus & { readonly current: boolean })[];
}

/**
 * Returns the running and the vanished replicas. This replica's own status is current, and exists
 * even if it is not published.
 */
export async function knownReplicas({
  ask,
  status,
  readiness,
}: OverviewContext): Promise<KnownReplicas> {
  const current = replicaStatusOf(await status(), readiness());
  const { running, vanished, nowMs } = await ask(leader).replicas();
  const { recentPolicies } = running.find(({ id }) => id === current.id) ?? {};
  const own = { ...current, ...(recentPolicies && current.policy.digest && { recentPolicies }) };
  const isOther = ({ id }: { readonly id: string }): boolean => id !== own.id;
  return {
    running: [own, ...running.filter(isOther)]
      .sort((one, other) => (one.id < other.id ? -1 : 1))
      .map((replica) => ({ ...replica, current: replica === own })),
    vanished: vanished.filter(isOther),
    nowMs,
  };
}

/** Returns a name such as `web-1 (…1a2b3c4d)`, because several replicas can share a host. */
export function replicaName({ id, host }: Pick<ReplicaStatus, 'id' | 'host'>): string {
  return host === undefined ? `…${id.slice(-8)}` : `${host} (…${id.slice(-8)})`;
}

/** Returns at most one problem, which names the replica that vanished last. */
export function vanishedProblems({ vanished, nowMs }: Replicas): Problem[] {
  const recent = vanished.filter(({ lastSeenAtMs }) => nowMs - lastSeenAtMs < VANISHED_REPORTED_MS);
  const [latest] = recent;
  if (latest === undefined) return [];
  const time = new Date(latest.lastSeenAtMs).toISOString().slice(11, 16);
  const others = recent.length > 1 ? ` ${recent.length} replicas vanished in the last hour.` : '';
  return [
    {
      code: 'replica_vanished',
      severity: 'warning',
      title: `Replica ${replicaName(latest)} vanished without shutting down`,
      detail: `It crashed, was killed or lost the database at ${time} UTC.${others}`,
      nextStep: 'Check its last log lines, and whether its host ran out of memory.',
      subject: { kind: 'replica', id: latest.id },
    },
  ];
}

export const replicasRoute = defineRoute({
  operationId: 'listReplicas',
  summary: 'List the replicas with their actors, and those that vanished within the last day',
  method: 'GET',
  path: '/api/v1/replicas',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  answers: [
    {
      status: 200,
      description: `All running replicas, and the last ${VANISHED_LISTED_MAX} that vanished.`,
      body: replicaList,
    },
  ],
  handle: async (_call, context) => {
    const { running, vanished } = await knownReplicas(context);
    return {
      status: 200,
      info: { items: running, vanished: vanished.slice(0, VANISHED_LISTED_MAX) },
    };
  },
});
