/** The directory actor's SCIM calls, as plain data that crosses threads. */
import type { Party } from '../../../../audit-format/event.js';
import type { Condition } from './http/filters.js';
import type { GroupChange, NewGroup } from './http/parse-group.js';
import type { NewPerson, PersonChange } from './http/parse-user.js';

/** What people and groups look like from outside. */
export interface EntryView {
  readonly id: string;
  readonly writtenName: string;
  readonly externalId: string | null;
  readonly createdAtMs: number;
  readonly changedAtMs: number;
}

/** A group or a member, by name. */
export interface NamedEntry {
  readonly id: string;
  readonly name: string;
}

/** A person, as the directory has them now. */
export interface PersonView extends EntryView {
  /** As it counts: an administrator may have shut them out. */
  readonly active: boolean;
  /** JSON; see `attributes.ts`. */
  readonly attributes: string;
  readonly groups: readonly NamedEntry[];
  /** Set by a write: the identity has several names, to which its kills have to be copied. */
  readonly hasOtherNames?: true;
}

/** A group, as the directory has it now. */
export interface GroupView extends EntryView {
  /** Absent where nobody wants them. */
  readonly members?: readonly NamedEntry[];
}

/** Some of those that meet all conditions. */
export interface FindEntries {
  readonly conditions: readonly Condition[];
  /** How many are left out first. */
  readonly skip: number;
  readonly limit: number;
}

/** As `FindEntries`, for groups. */
export interface FindGroups extends FindEntries {
  readonly withMembers: boolean;
}

/** One group. */
export interface GetGroup {
  readonly id: string;
  readonly withMembers: boolean;
}

/** A page of what was looked for. */
export interface Found<View> {
  /** Of all that meet them. */
  readonly total: number;
  readonly items: readonly View[];
}

/** What every write of a directory service has. */
interface ByService {
  readonly by: Party;
}

/** Codes: `user_name_taken`, `directory_value_invalid`. */
export interface CreatePerson extends ByService {
  /** What they get, unless they come back. */
  readonly id: string;
  readonly person: NewPerson;
}

/** Codes: those of `CreatePerson`, and `directory_entry_not_found`. */
export interface ChangePerson extends ByService {
  readonly id: string;
  readonly change: PersonChange;
}

/** Deletes a person or a group. Code: `directory_entry_not_found`. */
export interface DeleteEntry extends ByService {
  readonly id: string;
}

/** Codes: `group_name_taken`, `directory_value_invalid`. */
export interface CreateGroup extends ByService {
  readonly id: string;
  readonly group: NewGroup;
  readonly withMembers: boolean;
}

/** Codes: those of `CreateGroup`, and `directory_entry_not_found`. */
export interface ChangeGroup extends ByService {
  readonly id: string;
  readonly change: GroupChange;
  /** Whether the answer names them. */
  readonly withMembers: boolean;
}
