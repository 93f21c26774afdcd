/**
 * The inputs and results of the directory actor's SCIM calls. A "person" is a SCIM user resource,
 * and an "entry" is a person or a group.
 */

import type { Party } from '#audit/format/event.js';
import type { OrderedWrite } from '#storage/writes/idempotency.js';
import type { Condition } from './http/filters.js';
import type { GroupChange, NewGroup } from './http/parse-group.js';
import type { NewPerson, PersonChange } from './http/parse-user.js';

export interface EntryInfo {
  readonly id: string;
  readonly writtenName: string;
  readonly externalId: string | null;
  readonly createdAtMs: number;
  readonly changedAtMs: number;
}

export interface NamedEntry {
  readonly id: string;
  readonly name: string;
}

export interface PersonInfo extends EntryInfo {
  /** The effective status: false also if an administrator deprovisioned the user. */
  readonly active: boolean;
  /** JSON; see `attributes.ts`. */
  readonly attributes: string;
  readonly groups: readonly NamedEntry[];
  /** Set by a write: the identity has several names, to which its kills have to be copied. */
  readonly hasOtherNames?: true;
  /** Set by a write: an address was blocked or freed, which the kill list has to follow. */
  readonly hasLeaverChange?: true;
}

export interface GroupInfo extends EntryInfo {
  /** Absent unless requested. */
  readonly members?: readonly NamedEntry[];
}

/** A page of the entries that meet all conditions. */
export interface FindEntries {
  readonly conditions: readonly Condition[];
  /** The offset of the page. */
  readonly skip: number;
  readonly limit: number;
}

export interface FindGroups extends FindEntries {
  readonly withMembers: boolean;
}

export interface GetGroup {
  readonly id: string;
  readonly withMembers: boolean;
}

export interface MatchPage<Info> {
  /** The number of matches across all pages. */
  readonly total: number;
  readonly items: readonly Info[];
}

/** `by` is the SCIM client. */
interface ByScimClient extends Pick<OrderedWrite, 'isLate'> {
  readonly by: Party;
}

/** Creates a SCIM user. Codes: `user_name_taken`, `directory_value_invalid`. */
export interface CreatePerson extends ByScimClient {
  /** The ID for a new user. A reactivated user keeps their old one. */
  readonly id: string;
  readonly person: NewPerson;
}

/** Changes a SCIM user. Codes: those of `CreatePerson`, and `directory_entry_not_found`. */
export interface ChangePerson extends ByScimClient {
  readonly id: string;
  readonly change: PersonChange;
}

/** Deletes a person or a group. Code: `directory_entry_not_found`. */
export interface DeleteEntry extends ByScimClient {
  readonly id: string;
}

/** Creates a group. Codes: `group_name_taken`, `directory_value_invalid`. */
export interface CreateGroup extends ByScimClient {
  readonly id: string;
  readonly group: NewGroup;
  readonly withMembers: boolean;
}

/** Changes a group. Codes: those of `CreateGroup`, and `directory_entry_not_found`. */
export interface ChangeGroup extends ByScimClient {
  readonly id: string;
  readonly change: GroupChange;
  readonly withMembers: boolean;
}
