/**
 * Finds the user names that a policy's files list. Whatever a file gives to a name would pass to
 * that name's next owner, so a relink checks them.
 */
import { fromJson } from '#runtime/json.js';
import { comparisonsOf } from '../analysis/observations.js';
import { entitiesIn } from '../entity-uid.js';
import { type DeclaredEntity, HALOS_FILE } from '../files/halos-file.js';
import type { ListedUsers } from '../files/listed-users-file.js';
import type { SettingsByFile, SettingsFile } from '../files/settings-file.js';
import { canonicalUser, isUserType } from '../request/user-name.js';
import type { SourcePolicy } from '../validation/cedar-source.js';

/** The values of a request that hold a user's name as a string. */
const USER_PATHS = ['context.agent.user', 'context.caller.id'];

export function listedUsers(
  policies: readonly SourcePolicy[],
  entities: readonly DeclaredEntity[],
  settingsFiles: readonly SettingsFile<unknown>[],
  settings: SettingsByFile,
): ListedUsers {
  const listed = new Map<string, string[]>();
  const add = (file: string, content: unknown, users: Iterable<string>): void => {
    const ofEntities = [...entitiesIn(content)].filter(({ type }) => isUserType(type));
    for (const user of [...users, ...ofEntities.map(({ id }) => id), ...addressesIn(content)]) {
      const files = listed.getOrInsert(canonicalUser(user), []);
      if (!files.includes(file)) files.push(file);
    }
  };
  for (const { name, users } of settingsFiles) {
    if (settings[name] !== undefined) add(name, settings[name], users?.(settings[name]) ?? []);
  }
  const owners = entities.flatMap(({ owner }) => (owner && 'user' in owner ? owner.user : []));
  add(HALOS_FILE, entities, owners);
  for (const { file, json } of policies) {
    const compared = comparisonsOf(json).flatMap(({ path, literal }) => {
      const isUser = USER_PATHS.includes(fromJson<string[]>(path).join('.'));
      return isUser && typeof literal === 'string' ? literal : [];
    });
    // A rule's message can name a contact, who gets nothing from the rule.
    add(file.name, { ...json, annotations: undefined }, compared);
  }
  return listed;
}

/**
 * Yields the values that are email addresses. Such a value denotes a user in any field, whereas a
 * short name such as `git` could be anything.
 */
function* addressesIn(value: unknown): Generator<string> {
  if (typeof value === 'string' && /^[^\s@]+@[^\s@]+$/.test(value)) yield value;
  if (typeof value !== 'object' || value === null) return;
  for (const part of value instanceof Map ? value.values() : Object.values(value)) {
    yield* addressesIn(part);
  }
}
