/** `scim.yaml`: the users who are meant to be missing from the SCIM directory. */
import { array, defaulted, object } from 'superstruct';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { name } from '#runtime/yaml/yaml-values.js';

export interface ScimSettings {
  /** Canonical names that the overview does not report, such as those of applications. */
  readonly serviceUsers: ReadonlySet<string>;
}

const file = object({ serviceUsers: defaulted(array(name), []) });

export const scimFile: SettingsFile<ScimSettings> = {
  name: 'scim.yaml',
  onlyGrants: true,
  absent: { serviceUsers: new Set() },
  read: (yaml) => {
    const read = yaml.read(file);
    return read && { serviceUsers: new Set(read.serviceUsers.map(canonicalUser)) };
  },
  users: ({ serviceUsers }) => serviceUsers,
};
