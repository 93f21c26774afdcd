/**
 * Applies a SCIM PATCH to a user’s stored attributes. It runs in the directory actor, which has the
 * latest ones.
 *
 * A PATCH path has up to three pieces. In `emails[type eq "work"].value`, `emails` is an edit’s
 * `name`, the filter is its `where`, and the sub-attribute `value` is its `part`. A "member" is one
 * item of a list such as `emails`.
 */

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

/** Applies the edits in order to the JSON text `attributes`, and returns the new text. */
export function edited(attributes: string, edits: readonly Edit[]): string {
  if (edits.length === 0) return attributes;
  const stored = fromJson(attributes) as StoredAttributes;
  for (const edit of edits) {
    if (!edit.isEnterprise) apply(stored, edit);
    else {
      const extension = (stored[ENTERPRISE_USER] ?? {}) as StoredAttributes;
      apply(extension, edit);
      stored[ENTERPRISE_USER] = Object.keys(extension).length === 0 ? undefined : extension;
    }
  }
  return JSON.stringify(stored);
}

function apply(stored: StoredAttributes, edit: Edit): void {
  const { name, isMany, part } = edit;
  const before = stored[name];
  const value = isMany
    ? editedList((before ?? []) as readonly Member[], edit)
    : part === undefined
      ? edit.value
      : withPart((before ?? {}) as Member, part, edit.value);
  // Check after each edit: edits scan the list, so thousands of adds would block the actor.
  if (Array.isArray(value)) requireShortList(name, value);
  if (value === undefined || isEmpty(value)) delete stored[name];
  else stored[name] = value;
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

/** Edits the members that `where` selects. If none matches, the edit may add one. */
function editedList(members: readonly Member[], edit: Edit): readonly Member[] {
  const { op, where, part, value } = edit;
  if (where === undefined && part === undefined) return editedWholeList(members, edit);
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

/**
 * Applies an edit without a filter or sub-attribute: it adds, removes or replaces whole members.
 */
function editedWholeList(members: readonly Member[], { op, value }: Edit): readonly Member[] {
  const sent = (value ?? []) as readonly Member[];
  if (op === 'replace') return sent;
  if (op === 'remove') {
    if (value === undefined) return [];
    // Entra lists the values to remove instead of filtering for them.
    const targets = sent.map((one) => ('value' in one ? { value: one['value'] } : one));
    return members.filter((member) => !targets.some((target) => hasAll(member, target)));
  }
  return sent.reduce(withMember, members);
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
