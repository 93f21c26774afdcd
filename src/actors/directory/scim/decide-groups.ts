/** Decides the SCIM writes that create, change and delete groups, inside the directory actor. */

import type { Party } from '#audit/format/event.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { problemError } from '#runtime/problem.js';
import { requireInOrder } from '#storage/writes/object-versions.js';
import type { CombinedDraft } from '../combined-draft.js';
import { formerNames } from '../views/user-groups.js';
import type { ChangeGroup, CreateGroup, DeleteEntry, GroupInfo } from './calls.js';
import type { GroupChange, MembersEdit } from './http/parse-group.js';
import { valueInvalid } from './http/values.js';
import { infoOfGroup } from './info.js';
import { scimProblems } from './problems.js';
import type { KnownGroup, KnownPerson } from './records.js';

/** Users per audit record. One record for a whole company would take megabytes. */
const USERS_PER_EVENT = 100;

/** Creates a group. Its name must be unused, and all members must exist. */
export function createGroup(
  draft: CombinedDraft,
  { id, group, withMembers, by }: CreateGroup,
): GroupInfo {
  const { scim, unit } = draft;
  const name = canonicalUser(group.displayName);
  if (scim.groups.named(name) !== undefined) throw problemError(scimProblems.group_name_taken);
  const edits = resolveMembers(draft, group.members, false);
  const { nowMs } = unit;
  const stored: KnownGroup = {
    ordinal: scim.groups.takeOrdinal(),
    id,
    name,
    writtenName: group.displayName,
    externalId: group.externalId ?? null,
    createdAtMs: nowMs,
    changedAtMs: nowMs,
  };
  const data = { group: stored.writtenName, id };
  unit.evidence.record({ kind: 'directory-group.created', by, data });
  scim.groups.put(stored);
  scim.append('group', stored);
  changeMembers(draft, stored, edits, by);
  return infoOfGroup(scim, stored, withMembers);
}

/** Applies the whole change or none of it. */
export function changeGroup(draft: CombinedDraft, input: ChangeGroup): GroupInfo {
  const { scim, unit } = draft;
  const { id, change, withMembers, by } = input;
  const before = requireGroup(scim.groups.get(id));
  const { displayName: writtenName = before.writtenName, externalId = before.externalId } = change;
  const name = canonicalUser(writtenName);
  const holder = scim.groups.named(name);
  if (holder !== undefined && holder.id !== id) throw problemError(scimProblems.group_name_taken);
  const removes = change.members?.some(({ op }) => op !== 'add') ?? false;
  const edits = resolveMembers(draft, change.members, removes);
  // Roles and teams list a group by its name or its external ID.
  const isRenamed = writtenName !== before.writtenName || externalId !== before.externalId;
  if (isRenamed || addsMember(draft, before, edits)) requireInOrder(unit, input);
  const after = { ...before, name, writtenName, externalId, changedAtMs: unit.nowMs };
  if (writtenName !== before.writtenName) {
    const data = { group: writtenName, id, before: before.writtenName };
    unit.evidence.record({ kind: 'directory-group.renamed', by, data });
  }
  retireNames(draft, before, after);
  const hasOtherMembers = changeMembers(draft, after, edits, by);
  if (!hasOtherMembers && !isRenamed) return infoOfGroup(scim, before, withMembers);
  scim.groups.put(after);
  scim.append('group', after);
  return infoOfGroup(scim, after, withMembers);
}

/** Deletes a group, which also ends the memberships that earlier sign-ins claimed for it. */
export function deleteGroup(draft: CombinedDraft, { id, by }: DeleteEntry): void {
  const { scim, unit } = draft;
  const group = requireGroup(scim.groups.get(id));
  const data = { group: group.writtenName, id };
  unit.evidence.record({ kind: 'directory-group.deleted', by, data });
  retireNames(draft, group);
  scim.groups.forget(group);
  scim.append('group-deleted', { ordinal: group.ordinal, atMs: unit.nowMs });
}

/** Records dropped names, so that an old sign-in's claims cannot restore a removed membership. */
function retireNames({ scim, unit }: CombinedDraft, before: KnownGroup, after?: KnownGroup): void {
  for (const name of formerNames(before, after, unit.nowMs)) scim.append('former-name', name);
}

interface KnownEdit {
  readonly op: MembersEdit['op'];
  readonly people: readonly KnownPerson[];
}

/**
 * Looks up the members' IDs. An unknown ID, such as a deleted user or a nested group, is skipped in
 * a change that removes or replaces members, and rejected otherwise. Skipping it is safe: Halos
 * assigns the IDs, so no later user can have it.
 */
function resolveMembers(
  { scim }: CombinedDraft,
  edits: GroupChange['members'] = [],
  skipsUnknown: boolean,
): readonly KnownEdit[] {
  return edits.map(({ op, ids }) => ({
    op,
    people: ids.flatMap((id) => {
      const person = scim.people.get(id);
      if (person !== undefined || skipsUnknown) return person ?? [];
      throw valueInvalid('Each member', 'the ID of an existing user; groups cannot be members');
    }),
  }));
}

function addsMember(
  { scim }: CombinedDraft,
  group: KnownGroup,
  edits: readonly KnownEdit[],
): boolean {
  const isNew = ({ ordinal }: KnownPerson) => !scim.memberships.has(group.ordinal, ordinal);
  return edits.some(({ op, people }) => (op === 'add' || op === 'replace') && people.some(isNew));
}

/**
 * Applies the edits, records the net changes, and returns whether there were any. Only `replace`
 * and `retain` read the whole group.
 */
function changeMembers(
  { scim, unit }: CombinedDraft,
  group: KnownGroup,
  edits: readonly KnownEdit[],
  by: Party,
): boolean {
  const { memberships } = scim;
  const before = new Map<number, boolean>();
  const set = (person: number, isIn: boolean): void => {
    const was = memberships.has(group.ordinal, person);
    before.getOrInsert(person, was);
    if (was !== isIn) memberships.set(group.ordinal, person, isIn);
  };
  for (const { op, people } of edits) {
    if (op === 'replace' || op === 'retain') {
      const wanted = new Set(people.map(({ ordinal }) => ordinal));
      for (const person of [...memberships.peopleIn(group.ordinal)]) {
        if (!wanted.has(person)) set(person, false);
      }
    }
    if (op !== 'retain') for (const { ordinal } of people) set(ordinal, op !== 'remove');
  }
  const changed = { added: [] as string[], removed: [] as string[] };
  for (const [person, was] of before) {
    const isIn = memberships.has(group.ordinal, person);
    if (was === isIn) continue;
    scim.append('member', { group: group.ordinal, person, isIn });
    const name = scim.people.at(person)?.name;
    if (name !== undefined) changed[isIn ? 'added' : 'removed'].push(name);
  }
  // Only removals may use the disk reserve: routine additions must leave that space for kills.
  if (changed.removed.length > 0) unit.useReserve(true);
  for (const [what, all] of Object.entries(changed)) {
    for (let at = 0; at < all.length; at += USERS_PER_EVENT) {
      const named = all.slice(at, at + USERS_PER_EVENT);
      const [added, removed] = what === 'added' ? [named, []] : [[], named];
      const data = { group: group.writtenName, id: group.id, added, removed };
      unit.evidence.record({ kind: 'directory-group.members-changed', by, data });
    }
  }
  return changed.added.length + changed.removed.length > 0;
}

function requireGroup(group: KnownGroup | undefined): KnownGroup {
  if (group === undefined) throw problemError(scimProblems.directory_entry_not_found);
  return group;
}
