/** In display order. */
export const ROLES = ['viewer', 'auditor', 'approver', 'admin'] as const;
export type Role = (typeof ROLES)[number];

/** `admin` includes every role, and every role includes `viewer`. */
export function mayActAs(roles: readonly Role[], role: Role): boolean {
  if (role === 'viewer') return roles.length > 0;
  return roles.includes(role) || roles.includes('admin');
}

/** Describes a user who holds some role through an access request. */
export interface TemporaryRoles {
  /** The roles that the user holds without any request. */
  readonly permanent: readonly Role[];
  /** When a temporary `admin` role expires; absent if the user has it permanently or not at all. */
  readonly adminUntilMs?: number;
}
