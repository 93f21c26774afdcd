/** Converts stored SCIM users and groups to the results of the directory actor's calls. */

import type { EntryInfo, GroupInfo, NamedEntry, PersonInfo } from './calls.js';
import type { KnownGroup, KnownPerson, Resource } from './records.js';
import type { ScimState } from './state.js';

function entry({ id, writtenName, externalId, createdAtMs, changedAtMs }: Resource): EntryInfo {
  return { id, writtenName, externalId, createdAtMs, changedAtMs };
}

/**
 * Describes a user. The groups come from the committed state, as if concurrent group changes
 * happened afterward.
 */
export function infoOfPerson(
  { groups, memberships }: ScimState,
  person: KnownPerson,
  active: boolean,
): PersonInfo {
  const all = [...memberships.groupsOf(person.ordinal)].flatMap((group) => groups.at(group) ?? []);
  const named = all.map(({ id, writtenName }) => ({ id, name: writtenName }));
  return { ...entry(person), active, attributes: person.attributes, groups: named };
}

/** The part of a view or draft that is needed to list members. */
interface Members {
  readonly people: { at(ordinal: number): KnownPerson | undefined };
  readonly memberships: { peopleIn(group: number): Iterable<number> };
}

/** Describes a group. Listing its members takes time proportional to their number. */
export function infoOfGroup(from: Members, group: KnownGroup, withMembers: boolean): GroupInfo {
  if (!withMembers) return entry(group);
  const members: NamedEntry[] = [];
  for (const ordinal of from.memberships.peopleIn(group.ordinal)) {
    const person = from.people.at(ordinal);
    if (person !== undefined) members.push({ id: person.id, name: person.writtenName });
  }
  return { ...entry(group), members };
}
