/**
 * The edit that a pull request for permanent access proposes (`proposal.ts`). It adds the user to a
 * role in `roles.yaml`, or any other item to the user's grants in `halos.yaml`.
 */

import { type FileEdit, ObsoleteChange } from '#delivery/file-edit.js';
import { editYaml, requireNoErrors, requireValid } from '#delivery/pull-requests/yaml-edit.js';
import { HALOS_FILE, readHalosFile } from '#policy/files/halos-file.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { GRANTS } from '#policy/request/grants.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { SCHEMA_FILE } from '#policy/validation/cedar-source.js';
import { checkPolicy } from '#policy/validation/check-policy.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import type { YamlEditor, YamlPath } from '#runtime/yaml/yaml-editor.js';
import type { AccessChange } from './proposal.js';
import { ROLE_KIND } from './record.js';

type Entry = Readonly<Record<string, unknown>>;

/**
 * A placeholder Cedar file. A valid policy needs one, but the real ones do not affect this edit.
 */
const NO_RULES = { name: 'none.cedar', text: '@id("none") forbid (principal, action, resource);' };

/** Returns the edit. `rolesFile` is passed in, because its module, sessions, imports this one. */
export function accessEdit(change: AccessChange, rolesFile: SettingsFile<unknown>): FileEdit {
  if (change.kind === ROLE_KIND) {
    return { file: rolesFile.name, apply: async (text) => withRole(text, change, rolesFile) };
  }
  return {
    file: HALOS_FILE,
    apply: async (text, read) => {
      const edited = withGrant(text, change);
      if (edited === text) return text;
      // The schema must declare the user's grants, or the server would reject the whole policy.
      const schema = { name: SCHEMA_FILE, text: await read(SCHEMA_FILE) };
      requireNoErrors(checkPolicy([schema, NO_RULES, { name: HALOS_FILE, text: edited }]).issues);
      return edited;
    },
  };
}

function withRole(text: string, { user, item }: AccessChange, file: SettingsFile<unknown>): string {
  requireValid(file, text);
  const edited = editYaml(file.name, text, (yaml) => {
    const users = listAt<string>(yaml, [item, 'users']);
    if (users.some((one) => canonicalUser(one) === user)) return;
    yaml.add([item, 'users'], [user]);
    yaml.spread([item, 'users']);
  });
  requireValid(file, edited);
  return edited;
}

function withGrant(text: string, { user, kind, item }: AccessChange): string {
  const issues: PolicyIssue[] = [];
  readHalosFile({ name: HALOS_FILE, text }, issues);
  requireNoErrors(issues);
  return editYaml(HALOS_FILE, text, (yaml) => {
    const at = listAt<Entry>(yaml, ['principals']).findIndex(
      ({ type, id }) => type === 'User' && canonicalUser(String(id)) === user,
    );
    if (at < 0) {
      yaml.add(['principals'], [{ type: 'User', id: user, attrs: { [GRANTS]: [{ kind, item }] } }]);
      return;
    }
    const path = ['principals', at, 'attrs', GRANTS];
    const isGranted = listAt<Entry>(yaml, path).some(
      (one) => one['kind'] === kind && one['item'] === item,
    );
    if (!isGranted) yaml.add(path, [{ kind, item }]);
  });
}

/** A missing or empty value counts as an empty list. */
function listAt<Item>(yaml: YamlEditor, path: YamlPath): readonly Item[] {
  const list = yaml.get(path) ?? [];
  if (!Array.isArray(list)) throw new ObsoleteChange(`${path.at(-1)} has an unexpected type`);
  return list;
}
