/** The users that the policy lists in any of its files. They are shared like a settings file. */
import type { SettingsFile } from './settings-file.js';

/** The names of the files that list each user, by canonical user name. */
export type ListedUsers = ReadonlyMap<string, readonly string[]>;

export const listedUsersFile: SettingsFile<ListedUsers> = {
  name: '*',
  absent: new Map(),
  read: () => undefined,
};
