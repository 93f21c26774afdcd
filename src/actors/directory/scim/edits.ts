/** Applies a PATCH to a user's stored attributes. Runs in the actor, which has the latest ones. */

import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { ENTERPRISE_USER, type StoredAttributes } from './attributes.js';
import { requireShortList } from './http/values.js';
import { scimProblems } from './problems.js';

/** Selects list members by sub-attribute values, as in `type eq "work"`. */
export type Where = Readonly<Record<string, unknown>>;

/** A validated change to one attribute. */
export interface Edit {
  /** `add` appends to a list, and replaces any other value. */
  readonly op: 'add' | 'replace' | 'remove';
  readonly isEnterprise: boolean;
  readonly name: string;
  readonly isMany: boolean;
  /** For a list, the members to change. */
  readonly where?: Where;
  readonly part?: string;
  /** The normalized value. If absent, the target is removed. */
  readonly value?: unknown;
}

type Member = Record<string, unknown>;

export function edited(attributes: string, edits: readonly Edit[]): string {
  if (edits.length === 0) return attributes;
  const kept = fromJson(attributes) as StoredAttributes;
  for (const edit of edits) {
    if (!edit.isEnterprise) apply(kept, edit);
    else {
      const extension = (kept[ENTERPRISE_USER] ?? {}) as StoredAttributes;
      apply(extension, edit);
      kept[ENTERPRISE_USER] = Object.keys(extension).length === 0 ? undefined : extension;
    }
  }
  return JSON.stringify(kept);
}

function apply(kept: StoredAttributes, edit: Edit): void {
  const { name, isMany, part } = edit;
  const before = kept[name];
  const value = isMany
    ? editedList((before ?? []) as readonly Member[], edit)
    : part === undefined
      ? edit.value
      : withPart((before ?? {}) as Member, part, edit.value);
  // Check after each edit: edits scan the list, so thousands of adds would block the actor.
  if (Array.isArray(value)) requireShortList(name, value);
  if (value === undefined || isEmpty(value)) delete kept[name];
  else kept[name] = value;
}

function isEmpty(value: unknown): boolean {
  return typeof value === 'object' && Object.keys(value as object).length === 0;
}

function withPart(before: Member, part: string, value: unknown): Member {
  if (value !== undefined) return { ...before, [part]: value };
  const { [part]: _removed, ...others } = before;
  return others;
}

function hasAll(member: Member, parts: Where): boolean {
  return Object.entries(parts).every(([name, wanted]) => isSame(member[name], wanted));
}

function editedList(members: readonly Member[], edit: Edit): readonly Member[] {
  const { op, where, part, value } = edit;
  if (where === undefined && part === undefined) return editedMembers(members, edit);
  const isTarget = (member: Member): boolean => hasAll(member, where ?? {});
  const changed = (member: Member): Member => {
    if (part !== undefined) return withPart(member, part, value);
    return { ...(op === 'add' ? member : {}), ...(value as Member | undefined) };
  };
  if (members.some(isTarget)) {
    const all = members.map((member) => (isTarget(member) ? changed(member) : member));
    return withOnePrimary(all, members.findLastIndex(isTarget)).filter((one) => !isEmpty(one));
  }
  // RFC 7644 §3.5.2.3: replacing in an attribute that does not exist yet is an add.
  if (op === 'replace' && members.length > 0)
    throw problemError(scimProblems.directory_target_missing);
  if (value === undefined) return members;
  return withOnePrimary([...members, { ...where, ...changed({}) }], members.length);
}

function editedMembers(members: readonly Member[], { op, value }: Edit): readonly Member[] {
  const given = (value ?? []) as readonly Member[];
  if (op === 'replace') return given;
  if (op === 'remove') {
    if (value === undefined) return [];
    // Entra lists the values to remove instead of filtering for them.
    const targets = given.map((one) => ('value' in one ? { value: one['value'] } : one));
    return members.filter((member) => !targets.some((target) => hasAll(member, target)));
  }
  return given.reduce(withMember, members);
}

/** A value that is already there is not added twice (RFC 7644 §3.5.2.1). */
function withMember(members: readonly Member[], added: Member): readonly Member[] {
  const { primary: _primary, display: _display, ...identity } = added;
  const at = isEmpty(identity) ? -1 : members.findIndex((member) => hasAll(member, identity));
  if (at === -1) return withOnePrimary([...members, added], members.length);
  return withOnePrimary(members.with(at, { ...members[at], ...added }), at);
}

/** If the changed member is primary, the others stop being so (RFC 7644 §3.5.2). */
function withOnePrimary(members: readonly Member[], changed: number): readonly Member[] {
  if (members[changed]?.['primary'] !== true) return members;
  return members.map((member, at) =>
    at !== changed && member['primary'] === true ? { ...member, primary: false } : member,
  );
}

export function isSame(one: unknown, other: unknown): boolean {
  if (typeof one !== 'string' || typeof other !== 'string') return one === other;
  return one.toLowerCase() === other.toLowerCase();
}
