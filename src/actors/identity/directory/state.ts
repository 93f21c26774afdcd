/**
 * User status and generations: the stream's records and their effect on a view. Everything issued
 * to a user stores the generation under which it was issued, and the issuing actors follow this
 * stream. No clocks are compared: anything that races with a deprovisioning has the older
 * generation.
 */

import { KeyIndex } from '../../../runtime/collections/key-index.js';
import {
  decodedFields,
  decodeEnvelope,
  encodeFields,
  type Format,
} from '../../../storage/envelope.js';
import type { Append, StoredRecord } from '../../../storage/store.js';
import { StoreError } from '../../../storage/store-error.js';
import type { DirectoryUser, StatusChange } from './contract.js';

/** One keyed record for each user whom somebody has named. None is ever deleted. */
export const DIRECTORY_STREAM = 'directory';

/** The key of the record that is of no user: no name is empty. */
const SETTINGS_KEY = '';

/** Users by their canonical names, and whether anybody else is let in. */
export class DirectoryState {
  /** As they are stored. */
  readonly named = new Map<string, DirectoryUser>();
  readonly nameIndex = new KeyIndex(this.named);
  /** Whether only those are let in whom a directory service has provisioned. */
  isRequired = false;

  /** Whether nothing here can keep anybody out. */
  get isOpen(): boolean {
    return this.named.size === 0 && !this.isRequired;
  }

  /** As the user counts: inactive, while they are not provisioned and would have to be. */
  get(user: string): DirectoryUser | undefined {
    const known = this.named.get(user);
    if (!this.isRequired || known?.isProvisioned === true) return known;
    return { ...(known ?? unnamed(user)), active: false };
  }
}

function unnamed(user: string): DirectoryUser {
  return {
    user,
    active: true,
    generation: 0,
    signedOut: 0,
    groups: [],
    endedAtMs: 0,
    isProvisioned: false,
  };
}

/** The user, whether or not anybody has named them. */
export function userIn(state: Pick<DirectoryState, 'get'>, user: string): DirectoryUser {
  return state.get(user) ?? unnamed(user);
}

/** Whether what was issued to that user under `generation` is out. No more than comparisons. */
export function isBlocked(user: DirectoryUser | undefined, generation: number): boolean {
  return user !== undefined && (!user.active || generation < user.generation);
}

/** Shared by the users who have none, which is nearly all. */
const NO_GROUPS: readonly string[] = [];

const FIELDS = [
  'user',
  'active',
  'generation',
  'signedOut',
  'groups',
  'endedAtMs',
  'byType',
  'by',
  'reason',
  'atMs',
  'ref',
  'isProvisioned',
];
type Fields = [
  string,
  boolean,
  number,
  number,
  readonly string[],
  number,
  ...(string | number | boolean | null)[],
];

/** The record as it is stored, in the format that the store names. */
export function userRecord({ last, ...user }: DirectoryUser, format: Format): Append {
  const { active, generation, signedOut, groups, endedAtMs, isProvisioned } = user;
  const standing = { user: user.user, active, generation, signedOut, groups, endedAtMs };
  const { by = { type: null, id: null }, reason = null, atMs = null, ref = null } = last ?? {};
  const act = { byType: by.type, by: by.id, reason, atMs, ref };
  const body = encodeFields(format, 'user', { ...standing, ...act, isProvisioned });
  return { stream: DIRECTORY_STREAM, key: user.user, body };
}

/** The record that says whether whoever is not provisioned is out. */
export function requiredRecord(isRequired: boolean, format: Format): Append {
  const body = encodeFields(format, 'settings', { isRequired });
  return { stream: DIRECTORY_STREAM, key: SETTINGS_KEY, body };
}

/**
 * The transition: returns the user whom it is about, or undefined where it is about everybody.
 * Throws `StoreError` `incompatible` for a record that is not known.
 */
export function applyDirectory(
  state: DirectoryState,
  { body }: StoredRecord,
): DirectoryUser | undefined {
  const envelope = decodeEnvelope(body);
  if (envelope.type === 'settings') {
    state.isRequired = decodedFields(envelope, ['isRequired'])[0] === true;
    return undefined;
  }
  if (envelope.type !== 'user') {
    throw new StoreError(
      'incompatible',
      'The directory stream contains a record of an unknown type.',
    );
  }
  const fields = decodedFields(envelope, FIELDS) as Fields;
  const [user, active, generation, signedOut, groups, endedAtMs] = fields;
  if (typeof active !== 'boolean' || !Number.isSafeInteger(generation)) {
    throw new StoreError('incompatible', 'A user record has an unknown format.');
  }
  const [type, id, reason, atMs, ref, provisioned] = fields.slice(6) as [
    string | null,
    string,
    string,
    number,
    string,
    boolean | undefined,
  ];
  const last: StatusChange = { by: { type: type ?? '', id }, reason, atMs, ref };
  // Records from before there were directory services do not say it.
  const isProvisioned = provisioned === true;
  const standing = {
    user,
    active,
    generation,
    signedOut,
    groups: groups.length === 0 ? NO_GROUPS : groups,
    endedAtMs,
    isProvisioned,
  };
  const stored = type === null ? standing : { ...standing, last };
  state.named.set(user, stored);
  return stored;
}
