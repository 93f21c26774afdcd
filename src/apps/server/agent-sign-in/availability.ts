/** Whether coding agents may sign in directly, without `halod`. `portal.yaml` must turn that on. */

import { deviceProblems } from '#actors/devices/problems.js';
import { portalFile } from '#actors/devices/settings.js';
import { problemError } from '#runtime/problem.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';

export const UNAVAILABLE_PROBLEMS = [deviceProblems.agent_sign_in_off];

export function isSignInOn(settings: AcceptedSettings): boolean {
  return settings.of(portalFile).enrollment?.agentSignIn === true;
}

/** Throws one of `UNAVAILABLE_PROBLEMS` unless sign-ins work. */
export function requireSignInAvailable(settings: AcceptedSettings): void {
  if (!isSignInOn(settings)) throw problemError(deviceProblems.agent_sign_in_off);
}
