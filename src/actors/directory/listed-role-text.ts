/** Completes "listed as", such as `an administrator` or `a lead of payments`. */
export function listedRoleText({
  role,
  team,
}: {
  readonly role: string;
  readonly team?: string | undefined;
}): string {
  if (team !== undefined) return `a ${role} of ${team}`;
  return role === 'admin' ? 'an administrator' : 'an approver';
}
