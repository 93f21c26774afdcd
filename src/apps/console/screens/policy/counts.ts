/**
 * Fetches and sums the calls that each policy rule stopped in the last week (`enforced`), or would
 * have stopped if hooks were not only observing (`observed`).
 */

import { classOf } from '#client/calls/outcomes.js';
import { api } from '../../api/client.js';
import { type Resource, useResource } from '../../api/resource.js';
import { useSession } from '../../api/session.js';
import type { PolicyRules } from '../../api/types.js';

export type Rule = PolicyRules['items'][number];
export type Stopped = Rule['stopped'];

/** The poll interval is long, because a week's counts change slowly. */
export const POLL_MS = 8_000;

/** Polls the rules with their counts. The resource stays empty unless the user is an auditor. */
export function useRules(): Resource<PolicyRules> {
  const url = useSession().may('auditor') ? api('GET /api/v1/policy/rules') : undefined;
  return useResource(url, POLL_MS);
}

export const enforced = (all: Stopped): Stopped => all.filter((one) => !isObserved(one));
export const observed = (all: Stopped): Stopped => all.filter(isObserved);

function isObserved({ outcome }: Stopped[number]): boolean {
  return classOf(outcome) === 'observed';
}

export function callsIn(all: Stopped): number {
  return all.reduce((sum, { calls }) => sum + calls, 0);
}
