/** Fetches what the device's user may use: teams, limits and lists of models. */
import type { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import type { Device } from '../device.js';

export type OwnLimits = typeof effectiveLimits.TYPE;

/** Resolves to undefined if the server cannot be reached, or is older than this route. */
export function fetchLimits(device: Device): Promise<OwnLimits | undefined> {
  return device.call<OwnLimits>({ path: '/me/limits' }).catch(() => undefined);
}
