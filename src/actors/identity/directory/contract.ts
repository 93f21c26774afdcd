/** The directory actor's calls, as plain data that crosses threads. */

import type { Party } from '../../../audit-format/event.js';
import { actor, type Client, read, write } from '../../../runtime/actors/contract.js';
import type { PrefixPage } from '../../../runtime/collections/key-index.js';
import type { ByAdmin } from '../../../writes/idempotency.js';
import type { Binding, OidcIdentity } from '../bindings/record.js';
import type {
  ChangeGroup,
  ChangePerson,
  CreateGroup,
  CreatePerson,
  DeleteEntry,
  FindEntries,
  FindGroups,
  Found,
  GetGroup,
  GroupView,
  PersonView,
} from './scim/calls.js';

/** The act that made a user active or inactive last. */
export interface StatusChange {
  readonly by: Party;
  /** Masked, as in its evidence. */
  readonly reason: string;
  /** ms since the Unix epoch on the store's clock. */
  readonly atMs: number;
  /** Of its evidence. */
  readonly ref: string;
}

/** A user as the directory has them. One that nobody has named yet is active, with numbers of 0. */
export interface DirectoryUser {
  /** In its canonical spelling. */
  readonly user: string;
  readonly active: boolean;
  /** Grows with each deprovisioning. What was issued under an older one is out for good. */
  readonly generation: number;
  /** Grows each time all sessions of the user are ended. */
  readonly signedOut: number;
  /** That a directory service says they are in. */
  readonly groups: readonly string[];
  /** Whether a directory service has them. */
  readonly isProvisioned: boolean;
  /** When `generation` grew last, ms since the Unix epoch on the store's clock; 0: never. */
  readonly endedAtMs: number;
  /** Absent while there was none. */
  readonly last?: StatusChange;
}

/** Shuts a user out, with everything that was issued to them; again it changes nothing. */
export interface Deprovision extends ByAdmin {
  readonly user: string;
  readonly reason: string;
}

/** Lets a user in again. What was issued before stays out; an active user stays as they are. */
export interface Reinstate extends ByAdmin {
  readonly user: string;
  readonly reason: string;
}

/** Ends every session of a user, who may sign in again at once. */
export interface SignOutUser extends ByAdmin {
  readonly user: string;
}

/** The user's new number, and the ref of the evidence. */
export interface SignedOutUser {
  readonly signedOut: number;
  readonly ref: string;
}

/** The identity behind a user name. */
export interface UserIdentity {
  /** Whether the name has signed in through OIDC or was provisioned. */
  readonly isKnown: boolean;
  /** All names of the identity, starting with the requested one. */
  readonly names: readonly string[];
  /** Those that the requested name's last deprovisioning applied to. */
  readonly endedNames: readonly string[];
  readonly binding: Binding | undefined;
}

/** Releases a name from its identity and ends its sessions and devices. */
export interface Relink extends ByAdmin {
  readonly user: string;
  readonly reason: string;
  /** Default: the next identity that signs in under the name. */
  readonly to?: OidcIdentity;
}

/** Relinks one page of all users. */
export interface RelinkAll extends ByAdmin {
  readonly reason: string;
  /** `next` of the previous page. */
  readonly page?: { readonly from: number; readonly end: number };
}

/** How many names one page relinked. */
export interface RelinkedPage {
  readonly relinked: number;
  readonly next?: NonNullable<RelinkAll['page']>;
}

/** Whether only those are let in whom a directory service has. */
export interface RequireDirectory extends ByAdmin {
  readonly isRequired: boolean;
}

/** The ref is of its evidence; absent: it was so before. */
export interface RequiredDirectory {
  readonly isRequired: boolean;
  readonly ref?: string;
}

/** The calls of the directory. Whoever shuts somebody out may use the reserve. */
export const directory = actor(
  'directory',
  { place: 2 },
  {
    get: read<string, DirectoryUser>(),
    userNames: read<PrefixPage, readonly string[]>(),
    deprovision: write<Deprovision, DirectoryUser>({ operator: true, revokes: true }),
    reinstate: write<Reinstate, DirectoryUser>(),
    signOut: write<SignOutUser, SignedOutUser>({ operator: true, revokes: true }),
    identityOf: read<string, UserIdentity>(),
    /** Returns the audit ref. */
    relink: write<Relink, StatusChange>({ revokes: true }),
    relinkAll: write<RelinkAll, RelinkedPage>({ revokes: true }),
    /** Binds SCIM users that an earlier release stored. Returns whether some remain. */
    seedBindings: write<void, boolean>(),
    isRequired: read<void, boolean>(),
    require: write<RequireDirectory, RequiredDirectory>({ revokes: true }),
    /** Directory services look at people and groups. Code: `directory_entry_not_found`. */
    getPerson: read<string, PersonView>(),
    findPeople: read<FindEntries, Found<PersonView>>(),
    getGroup: read<GetGroup, GroupView>(),
    findGroups: read<FindGroups, Found<GroupView>>(),
    /** Ends nothing, and so is answered at once, unlike what follows. */
    createPerson: write<CreatePerson, PersonView>(),
    createInactivePerson: write<CreatePerson, PersonView>({ revokes: true }),
    changePerson: write<ChangePerson, PersonView>({ revokes: true }),
    deletePerson: write<DeleteEntry, void>({ revokes: true }),
    createGroup: write<CreateGroup, GroupView>({ revokes: true }),
    changeGroup: write<ChangeGroup, GroupView>({ revokes: true }),
    deleteGroup: write<DeleteEntry, void>({ revokes: true }),
  },
);

/** The directory, as those see it who ask. */
export type DirectoryClient = Client<typeof directory>;
