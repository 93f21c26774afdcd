/**
 * Authenticates a *usage token*, with which a device's coding agent can only report the usage of
 * its subscription seat. It runs before the handler of any route that accepts one.
 */
import { calls } from '#actors/calls/contract.js';
import { callProblems } from '#actors/calls/problems.js';
import { devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import type { UsageCaller } from '#http/routes/route.js';
import type { Ask } from '#runtime/actors/contract.js';
import { type Problem, problemError } from '#runtime/problem.js';

export const USAGE_CALLER_PROBLEMS: readonly Problem[] = [
  callProblems.seat_usage_off,
  deviceProblems.device_killed,
  deviceProblems.device_not_found,
  deviceProblems.device_revoked,
];

/**
 * Returns the token's device and user, or null if the token is invalid. Rejects for a revoked or
 * killed device.
 */
export async function usageCallerOf(ask: Ask, token: string): Promise<UsageCaller | null> {
  const device = await ask(calls).admitExport(token);
  if (device === null) return null;
  const { user, revokedAtMs, killed } = await ask(devices).get(device);
  if (revokedAtMs) throw problemError(deviceProblems.device_revoked);
  if (killed) throw problemError(deviceProblems.device_killed);
  return { kind: 'usage', device, user };
}
