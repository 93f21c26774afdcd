import type { SelfEnrollment } from './contract.js';
import { countUnrevoked } from './generations.js';
import type { PortalSettings } from './settings.js';
import type { DevicesState } from './views/state.js';

/**
 * Decides whether a user may enroll a device without an administrator, by the groups and the limit
 * in `portal.yaml`. The limit is checked again when a token is redeemed.
 */
export function selfEnrollmentOf(
  state: DevicesState,
  { enrollment }: PortalSettings,
  { user, groups }: { readonly user: string; readonly groups: readonly string[] },
): SelfEnrollment {
  const devices = countUnrevoked(state, user);
  if (enrollment === undefined) return { allowed: false, reason: 'disabled', devices };
  if (!enrollment.groups.some((group) => groups.includes(group))) {
    return { allowed: false, reason: 'not_in_group', devices };
  }
  const { maxDevices } = enrollment;
  if (devices >= maxDevices)
    return { allowed: false, reason: 'limit_reached', maxDevices, devices };
  return { allowed: true, maxDevices, devices };
}
