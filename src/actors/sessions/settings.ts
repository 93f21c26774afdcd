/** `roles.yaml`: assigns roles to identity provider groups and to individual users. */
import { array, type Infer, object, optional } from 'superstruct';
import { ROLES, type Role } from '#identity/roles.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { name } from '#runtime/yaml/yaml-values.js';

const holders = optional(object({ groups: optional(array(name)), users: optional(array(name)) }));
const file = object({ viewer: holders, auditor: holders, approver: holders, admin: holders });
type Holders = NonNullable<Infer<typeof holders>>;

export interface RoleSettings {
  readonly ofGroups: ReadonlyMap<string, readonly Role[]>;
  /** By canonical user name. */
  readonly ofUsers: ReadonlyMap<string, readonly Role[]>;
}

/** Reads the file. Group names are compared exactly as the provider sends them. */
export const rolesFile: SettingsFile<RoleSettings> = {
  name: 'roles.yaml',
  onlyGrants: true,
  absent: { ofGroups: new Map(), ofUsers: new Map() },
  read: (yaml) => {
    const parsed = yaml.read(file);
    if (parsed === undefined) return undefined;
    const held = (names: (holders: Holders) => readonly string[] | undefined) => {
      const roles = new Map<string, readonly Role[]>();
      for (const role of ROLES) {
        const holders = parsed[role];
        for (const one of (holders && names(holders)) ?? []) {
          roles.set(one, [...new Set([...(roles.get(one) ?? []), role])]);
        }
      }
      return roles;
    };
    return {
      ofGroups: held(({ groups }) => groups),
      ofUsers: held(({ users }) => users?.map(canonicalUser)),
    };
  },
  users: ({ ofUsers }) => ofUsers.keys(),
  references: ({ ofGroups }) =>
    [...ofGroups].map(([name, [role = '']]) => ({
      kind: 'group',
      name,
      usage: 'open',
      path: [role, 'groups'],
    })),
};

/** All roles of a user, in the order of `ROLES`. */
export function rolesOf(
  { ofGroups, ofUsers }: RoleSettings,
  { user, groups }: { readonly user: string; readonly groups: readonly string[] },
): readonly Role[] {
  const held = new Set(ofUsers.get(user));
  for (const group of groups) for (const role of ofGroups.get(group) ?? []) held.add(role);
  return ROLES.filter((role) => held.has(role));
}
