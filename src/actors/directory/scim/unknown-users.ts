/** Finds the user names whose access no SCIM client can end. */

import type { DirectoryView } from '../combined-draft.js';
import { userIn } from '../views/state.js';
import type { UnknownUser } from './calls.js';

/** Once provisioning is required, a user whom SCIM does not know has no access. */
export function mayMissUsers({ users, scim }: DirectoryView): boolean {
  return scim.people.byId.size > 0 && !users.isRequired;
}

/** Omits a name that is linked to a provisioned one, because a deactivation covers both. */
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
