/**
 * Finds active users whom SCIM has not provisioned. The identity provider cannot end their access
 * when they leave, so the overview reports them.
 */

import type { DirectoryView } from '../combined-draft.js';
import { userIn } from '../views/state.js';

/** Whether such users can exist: SCIM is in use, but provisioning is not required for access. */
export function mayMissUsers({ users, scim }: DirectoryView): boolean {
  return scim.people.byId.size > 0 && !users.isRequired;
}

/**
 * Returns those of `names` that are active but not provisioned. It omits a name that is linked to a
 * provisioned one, because a deactivation covers both, and one that a deactivation has killed.
 */
export function unknownUsers(
  { users, bindings, kills, leavers }: DirectoryView,
  names: readonly string[],
): string[] {
  const isManaged = (name: string): boolean => {
    const { active, isProvisioned } = userIn(users, name);
    return active && isProvisioned;
  };
  const hasLeft = (name: string): boolean =>
    kills.find('user', name) !== undefined &&
    bindings.namesOf(name).some((one) => leavers.byAddress.get(one)?.isBlocked);
  return names.filter(
    (user) =>
      userIn(users, user).active && !bindings.namesOf(user).some(isManaged) && !hasLeft(user),
  );
}
