/**
 * Checks who may approve an access request. An approver whose own role is temporary can approve
 * too, but the new grant is then backed by that role, and ends when the role ends.
 */

import type { Party } from '#audit/format/event.js';
import { mayActAs, type Role } from '#identity/roles.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import type { DecideRequest } from './contract.js';
import type { RequestsDraft } from './draft.js';
import { requestProblems } from './problems.js';
import { type AccessRequest, holdersOf, ROLE_KIND } from './record.js';
import { backingGrants } from './views/grants.js';

/**
 * Separation of duties: neither the requester nor the recipient may decide, even with an admin
 * token named after them.
 */
export function requireOther(draft: RequestsDraft, interested: readonly string[], by: Party): void {
  const names = draft.namesOf(canonicalUser(by.id));
  if (interested.some((party) => names.includes(party)))
    throw problemError(requestProblems.request_own);
}

/** Throws `role_not_held` if the request is for a role that the approver does not have. */
export function requireHeld({ kind, item }: AccessRequest, roles: readonly Role[]): void {
  if (kind !== ROLE_KIND || mayActAs(roles, item as Role)) return;
  throw problemError(requestProblems.role_not_held);
}

/** The approver's temporary grants that this approval relies on, checked again under the lock. */
export function backingOf(
  draft: RequestsDraft,
  needed: readonly Role[],
  { by, temporary }: Pick<DecideRequest, 'by' | 'temporary'>,
): readonly AccessRequest[] {
  if (temporary === undefined) return [];
  const own = draft.active(({ user }) => user === by.id);
  const backing = backingGrants(own, temporary.permanent, needed);
  if (backing === undefined) throw problemError(requestProblems.role_not_held);
  return backing;
}

export function dependencyOn(
  backing: readonly AccessRequest[],
): Pick<AccessRequest, 'backedBy' | 'backers'> {
  if (backing.length === 0) return {};
  return {
    backedBy: backing.map(({ id }) => id),
    backers: [...new Map(backing.flatMap(holdersOf))],
  };
}
