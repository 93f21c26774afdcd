/**
 * Whether coding agents may sign in directly, without `halod`. `portal.yaml` must turn that on, and
 * every replica must support it.
 */

import { deviceProblems } from '#actors/devices/problems.js';
import { portalFile } from '#actors/devices/settings.js';
import { requireUpgradedReplicas } from '#actors/leader/older-replicas.js';
import { leaderProblems } from '#actors/leader/problems.js';
import { httpProblems } from '#http/problems/problems.js';
import type { Ask } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';

export const UNAVAILABLE_PROBLEMS = [
  deviceProblems.agent_sign_in_off,
  leaderProblems.replica_outdated,
  httpProblems.stale,
];

export function isSignInOn(settings: AcceptedSettings): boolean {
  return settings.of(portalFile).enrollment?.agentSignIn === true;
}

/**
 * Rejects with one of `UNAVAILABLE_PROBLEMS` unless sign-ins work. An older replica has no route
 * for the settings, and after its 404 the client would start without the hook.
 */
export async function requireSignInAvailable(context: {
  readonly ask: Ask;
  readonly settings: AcceptedSettings;
}): Promise<void> {
  if (context.settings.isAwaited) throw problemError(httpProblems.stale);
  if (!isSignInOn(context.settings)) throw problemError(deviceProblems.agent_sign_in_off);
  await requireUpgradedReplicas(context.ask, 'agentSignIn', 'hasAgentSignIn');
}
