/** Fetches what the device's user may use: teams, limits and lists of models. */

import { effectiveLimits } from '#actors/budgets/limit-schemas.js';
import { type Received, readAs } from '#cli/api/read-response.js';
import type { Device } from '../device.js';

export type OwnLimits = Received<typeof effectiveLimits>;

/** Resolves to undefined if the server cannot be reached, or is older than this route. */
export function fetchLimits(device: Device): Promise<OwnLimits | undefined> {
  return device
    .call({ path: '/me/limits' })
    .then((value) => readAs(effectiveLimits, value))
    .catch(() => undefined);
}
