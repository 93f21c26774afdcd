/** The edits of `roles.yaml` and `halos.yaml` that make access permanent. */
import { type Document, isMap, isSeq, parseDocument, type YAMLMap, type YAMLSeq } from 'yaml';
import { type FileEdit, ObsoleteChange } from '#delivery/file-edit.js';
import { printed, requireNoErrors, requireValid } from '#delivery/pull-requests/yaml-edit.js';
import { HALOS_FILE, readHalosFile } from '#policy/files/halos-file.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { GRANTS } from '#policy/request/grants.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { SCHEMA_FILE } from '#policy/validation/cedar-source.js';
import { checkPolicy } from '#policy/validation/check-policy.js';
import type { PolicyIssue } from '#policy/validation/issue.js';
import type { AccessChange } from './proposal.js';
import { ROLE_KIND } from './views/record.js';

/** A policy needs a Cedar file to be valid, but the real ones do not affect this edit. */
const NO_RULES = { name: 'none.cedar', text: '@id("none") forbid (principal, action, resource);' };

/** `rolesFile` is passed in, because the sessions module that defines it imports this one. */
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
  const document = parseDocument(text);
  const users = listAt(document, mapAt(document, rootOf(document), item), 'users');
  if ((users.toJSON() as string[]).some((one) => canonicalUser(one) === user)) return text;
  users.add(document.createNode(user));
  const edited = printed(document, text);
  requireValid(file, edited);
  return edited;
}

function withGrant(text: string, { user, kind, item }: AccessChange): string {
  const issues: PolicyIssue[] = [];
  readHalosFile({ name: HALOS_FILE, text }, issues);
  requireNoErrors(issues);
  const document = parseDocument(text);
  const principals = listAt(document, rootOf(document), 'principals');
  const isUser = (one: unknown): one is YAMLMap =>
    isMap(one) && one.get('type') === 'User' && canonicalUser(String(one.get('id'))) === user;
  if (!principals.items.some(isUser))
    principals.add(document.createNode({ type: 'User', id: user }));
  const grants = listAt(
    document,
    mapAt(document, principals.items.find(isUser) as YAMLMap, 'attrs'),
    GRANTS,
  );
  if (
    grants.items.some((one) => isMap(one) && one.get('kind') === kind && one.get('item') === item)
  )
    return text;
  grants.add(document.createNode({ kind, item }, { flow: true }));
  return printed(document, text);
}

function rootOf(document: Document): YAMLMap {
  if (!isMap(document.contents)) {
    const { commentBefore = null, comment = null } = (document.contents ?? {}) as Partial<YAMLMap>;
    document.contents = Object.assign(document.createNode({}), { commentBefore, comment });
  }
  return document.contents as YAMLMap;
}

function mapAt(document: Document, parent: YAMLMap, key: string): YAMLMap {
  return childAt(document, parent, key, {}, isMap) as YAMLMap;
}

function listAt(document: Document, parent: YAMLMap, key: string): YAMLSeq {
  return childAt(document, parent, key, [], isSeq) as YAMLSeq;
}

/** Replaces a missing or empty value, and keeps any comment that stood in its place. */
function childAt(
  document: Document,
  parent: YAMLMap,
  key: string,
  empty: object,
  isRight: (node: unknown) => boolean,
): unknown {
  const found = parent.get(key, true);
  if (isRight(found)) return found;
  if ((parent.get(key) ?? null) !== null) throw new ObsoleteChange(`${key} has an unexpected type`);
  const commentBefore = [found?.commentBefore, found?.comment].filter(Boolean).join('\n') || null;
  const child = Object.assign(document.createNode(empty), { commentBefore });
  parent.set(key, child);
  return child;
}
