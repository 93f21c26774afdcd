/** The powers that the policy's files give to users by name, which a deprovisioning leaves. */
import type { ListedRole } from '#actors/directory/receipt.js';
import { rolesFile } from '#actors/sessions/settings.js';
import type { RouteContext } from '#http/routes/route.js';
import { teamsFile } from '#policy/files/teams-file.js';

/** Every user whom the files list as an administrator, an approver or a lead. */
export function listedRoles({ settings }: Pick<RouteContext, 'settings'>): ListedRole[] {
  const ofRoles = [...settings.of(rolesFile).ofUsers].flatMap(([user, roles]) =>
    roles.flatMap((role) => (role === 'admin' || role === 'approver' ? { user, role } : [])),
  );
  const leads = settings
    .of(teamsFile)
    .all.flatMap(({ name, leads = [] }) =>
      leads.map((user) => ({ user, role: 'lead', team: name }) as const),
    );
  return [...ofRoles, ...leads];
}
