/** The roles that determine what users and tokens may do. */

/** In the order of lists. */
export const ROLES = ['viewer', 'auditor', 'approver', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** Whether somebody with these roles may do what that role may. Each one may look. */
export function mayActAs(roles: readonly Role[], role: Role): boolean {
  if (role === 'viewer') return roles.length > 0;
  return roles.includes(role) || roles.includes('admin');
}

/** Describes a user who holds some role through an access request. */
export interface TemporaryRoles {
  /** The roles that the user holds without any request. */
  readonly permanent: readonly Role[];
  /** When the user stops being an administrator; absent if they are a permanent one, or none. */
  readonly adminUntilMs?: number;
}
