/** Maps each write of the directory actor to the function that decides it. */

import type { Writes } from '#storage/writes/actor-parts.js';
import type { CombinedDraft } from './combined-draft.js';
import type { directory } from './contract.js';
import { deprovisionAll, reinstateAll, signOutAll } from './linked-users.js';
import { relink, relinkAll } from './relink.js';
import { changeGroup, createGroup, deleteGroup } from './scim/decide-groups.js';
import { changePerson, createPerson, deletePerson } from './scim/decide-users.js';
import { seedPeople } from './scim/identity-binding.js';

export const decideUsers: Writes<typeof directory, CombinedDraft> = {
  deprovision: deprovisionAll,
  reinstate: reinstateAll,
  signOut: signOutAll,
  require: ({ users }, { isRequired, by }) => users.require(isRequired, by),
  relink,
  relinkAll,
  seedBindings: seedPeople,
  createPerson,
  createInactivePerson: createPerson,
  changePerson,
  deletePerson,
  createGroup,
  changeGroup,
  deleteGroup,
};
