/** Lists who can approve a call, for the message that a coding agent gets while it waits. */

import { mayActAs, type Role } from '#identity/roles.js';
import type { Policy } from '#policy/policy.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { rolesFile } from '../../sessions/settings.js';
import type { DecisionsState } from '../state.js';

/** The most approvers named: enough to find someone, and few enough for one sentence. */
export const APPROVERS_MAX = 10;

/**
 * The users and groups in `roles.yaml` that may approve a call of this user. Administrators are
 * listed only if there is no other approver.
 */
export function approversOf(
  policy: Policy | undefined,
  state: DecisionsState,
  user: string,
): string[] {
  const { ofUsers, ofGroups } = policy?.settings(rolesFile) ?? rolesFile.absent;
  const own = state.links.namesOf(canonicalUser(user));
  const holders = [
    ...[...ofUsers].filter(([name]) => !own.includes(name)),
    ...[...ofGroups].map(([name, roles]): [string, readonly Role[]] => [`group ${name}`, roles]),
  ];
  const named = holders.filter(([, roles]) => roles.includes('approver'));
  const all = named.length > 0 ? named : holders.filter(([, roles]) => mayActAs(roles, 'approver'));
  return all.slice(0, APPROVERS_MAX).map(([name]) => name);
}
