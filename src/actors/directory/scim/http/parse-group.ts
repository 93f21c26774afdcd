/** Parses the body of a SCIM POST, PUT or PATCH of a group into a `GroupChange` for the actor. */

import { isRecord } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { CORE_GROUP } from '../attributes.js';
import { scimProblems } from '../problems.js';
import { memberOf, type Operation, operationsOf, requireValue, simpleValue } from './operations.js';
import { externalIdOf, writtenName } from './parse-user.js';
import { nameIn, pathInvalid } from './paths.js';
import { type Received, valueInvalid } from './values.js';

/** One change of a group's members. `retain` removes all but the listed ones, and adds none. */
export interface MembersEdit {
  readonly op: 'add' | 'remove' | 'replace' | 'retain';
  readonly ids: readonly string[];
}

export interface GroupChange {
  readonly displayName?: string;
  /** Null removes it. */
  readonly externalId?: string | null;
  /** Applied in order, atomically. */
  readonly members?: readonly MembersEdit[];
}

export type NewGroup = GroupChange & { readonly displayName: string };

/**
 * Parses a POST or PUT body. Omitted attributes stay unchanged, because authentik renames a group
 * without sending its members.
 */
export function parseGroup(body: Received): NewGroup {
  const members = memberOf(body, 'members');
  const externalId = memberOf(body, 'externalId');
  return {
    displayName: writtenName('displayName', memberOf(body, 'displayName')),
    ...(externalId === undefined ? {} : { externalId: externalIdOf(externalId) }),
    ...(members === undefined ? {} : { members: [{ op: 'replace', ids: idsIn(members ?? []) }] }),
  };
}

export function parseGroupPatch(body: Received): GroupChange {
  const change: { -readonly [Name in keyof GroupChange]: GroupChange[Name] } = {};
  const members: MembersEdit[] = [];
  for (const operation of operationsOf(body)) {
    const { path, isOfObject } = operation;
    // OneLogin adds a member with a filter and no value.
    if (path.where === undefined) requireValue(operation);
    switch (nameIn(CORE_GROUP, path)) {
      case 'displayname':
        change.displayName = writtenName('displayName', simpleValue(operation, true));
        break;
      case 'externalid':
        change.externalId = externalIdOf(simpleValue(operation, false));
        break;
      case 'members': {
        const edit = membersEdit(operation);
        if (edit !== undefined) members.push(edit);
        break;
      }
      case 'id':
      case 'meta':
      case 'schemas':
        if (!isOfObject) throw problemError(scimProblems.directory_attribute_fixed);
    }
  }
  return { ...change, members };
}

/** Converts an operation on `members` to an edit, or to undefined if it affects no member. */
export function membersEdit({ op, path, value }: Operation): MembersEdit | undefined {
  if (path.part !== undefined)
    throw pathInvalid('Members can only be added or removed as a whole.');
  if (path.where !== undefined) {
    const [condition, ...others] = path.where;
    const isOne = condition?.attribute === 'value' && others.length === 0;
    if (!isOne || typeof condition.equals !== 'string') {
      throw pathInvalid('Select members with members[value eq "…"].');
    }
    const id = condition.equals;
    const namesOther = op !== 'remove' && idsIn(value ?? []).some((one) => one !== id);
    if (op === 'replace' || namesOther) {
      throw pathInvalid('A member cannot be modified: remove it and add another.');
    }
    return { op, ids: [id] };
  }
  // Without a value, all members are removed. An empty list removes none.
  if (op === 'remove' && (value === undefined || value === null)) return { op: 'replace', ids: [] };
  const ids = idsIn(value ?? []);
  return op !== 'replace' && ids.length === 0 ? undefined : { op, ids };
}

/** The distinct IDs. A member is an object with `value`, or a bare ID. */
function idsIn(value: unknown): readonly string[] {
  const ids = (Array.isArray(value) ? value : [value]).map((member) => {
    // SCIM 1.1 marks a removal this way; reading it as a plain member would add the user.
    if (isRecord(member) && memberOf(member, 'operation') !== undefined) {
      throw valueInvalid('Each member', 'without `operation`: remove it with a remove operation');
    }
    const id = idOf(member);
    if (id !== undefined) return id;
    throw valueInvalid('Each member', 'an object with a user ID as its value');
  });
  return [...new Set(ids)];
}

export function idOf(member: unknown): string | undefined {
  const id = isRecord(member) ? memberOf(member, 'value') : member;
  return typeof id === 'string' ? id : undefined;
}
