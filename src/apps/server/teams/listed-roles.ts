/**
 * Lists the powers that the policy's files give to users by name. A deprovisioning does not remove
 * them, so its receipt and the overview report them.
 */
import type { ListedRole } from '#actors/directory/receipt.js';
import { rolesFile } from '#actors/sessions/settings.js';
import type { RouteContext } from '#http/routes/route.js';
import { teamsFile } from '#policy/files/teams-file.js';

/** Every user whom the files list as an administrator, an approver, a lead or a member. */
export function listedRoles({ settings }: Pick<RouteContext, 'settings'>): ListedRole[] {
  const ofRoles = [...settings.of(rolesFile).ofUsers].flatMap(([user, roles]) =>
    roles.flatMap((role) => (role === 'admin' || role === 'approver' ? { user, role } : [])),
  );
  const ofTeams = settings
    .of(teamsFile)
    .all.flatMap(({ name: team, leads = [], users }) => [
      ...leads.map((user) => ({ user, role: 'lead', team }) as const),
      ...users.map((user) => ({ user, role: 'member', team }) as const),
    ]);
  return [...ofRoles, ...ofTeams];
}
