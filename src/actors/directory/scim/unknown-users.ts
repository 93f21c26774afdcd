/**
 * Finds active users whom SCIM has not provisioned. The identity provider cannot end their access
 * when they leave, so the overview reports them.
 */

import type { DirectoryView } from '../combined-draft.js';
import { userIn } from '../views/state.js';
import type { UnknownUser } from './calls.js';

/** Whether such users can exist: SCIM is in use, but provisioning is not required for access. */
export function mayMissUsers({ users, scim }: DirectoryView): boolean {
  return scim.people.byId.size > 0 && !users.isRequired;
}

/**
 * Returns those of `names` that are active but not provisioned. It omits a name that is linked to a
 * provisioned one, because a deactivation covers both.
 */
export function unknownUsers(
  { users, scim, bindings }: DirectoryView,
  names: readonly string[],
): UnknownUser[] {
  const isManaged = (name: string): boolean => {
    const { active, isProvisioned } = userIn(users, name);
    return active && isProvisioned;
  };
  return names
    .filter((user) => userIn(users, user).active && !bindings.namesOf(user).some(isManaged))
    .map((user) => {
      const owners = [...scim.byAddress.of(user)].map(({ name }) => name);
      const leaver = owners.find((name) => !userIn(users, name).active);
      return leaver === undefined ? { user } : { user, leaver };
    });
}
