/**
 * The `api-keys` stream. Keys are not devices, so a release that predates them sees none and can
 * grant them nothing. An ended key's slot is reused, so the stream stays small.
 */

import { KeyIndex } from '#runtime/collections/key-index.js';
import type { Followed } from '#runtime/streams/followed.js';
import { EMPTY_VIEWS } from '#runtime/streams/shared-view.js';
import { decodedFields, decodeEnvelope, encodeFields, type Format } from '#storage/envelope.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import type { Views } from '#storage/writes/storage-types.js';
import { type DirectoryState, directoryView } from '../directory/views/state.js';
import type { KnownKey } from './contract.js';

export const API_KEYS_STREAM = 'api-keys';

export interface StoredKey extends KnownKey {
  readonly slot: number;
  readonly digest: string;
  readonly isRevoked: boolean;
}

const FIELDS = [
  'slot',
  'id',
  'user',
  'name',
  'audiences',
  'postureExempt',
  'createdBy',
  'creatorType',
  'createdAtMs',
  'expiresAtMs',
  'generation',
  'digest',
  'isRevoked',
] as (keyof StoredKey)[];

export class ApiKeysState {
  readonly bySlot = new Map<number, StoredKey>();
  /** `byId` and `byDigest` omit revoked keys. */
  readonly byId = new Map<string, StoredKey>();
  readonly byDigest = new Map<string, StoredKey>();
  /** The number of keys in `byId` for each user who has had one. */
  readonly countByUser = new Map<string, number>();
  readonly userIndex = new KeyIndex(this.countByUser);
  readonly directory: Followed<DirectoryState>;
  nextSlot = 1;

  constructor(views: Views = EMPTY_VIEWS) {
    this.directory = views.use(directoryView);
  }
}

export function keyRecord(key: StoredKey, format: Format): Append {
  const fields = Object.fromEntries(FIELDS.map((field) => [field, key[field]]));
  const body = encodeFields(format, 'key', fields);
  return { stream: API_KEYS_STREAM, key: `slot/${key.slot}`, body };
}

export function applyKeyRecord(state: ApiKeysState, record: StoredRecord): void {
  const envelope = decodeEnvelope(record.body);
  if (envelope.type !== 'key') {
    throw new StoreError('incompatible', 'The api-keys stream contains an unknown record.');
  }
  const values = decodedFields(envelope, FIELDS);
  const entries = FIELDS.map((field, at) => [field, values[at]]);
  const key = Object.fromEntries(entries) as StoredKey;
  const replaced = state.bySlot.get(key.slot);
  if (replaced !== undefined) {
    if (state.byId.delete(replaced.id)) addToCount(state, replaced.user, -1);
    state.byDigest.delete(replaced.digest);
  }
  state.bySlot.set(key.slot, key);
  state.nextSlot = Math.max(state.nextSlot, key.slot + 1);
  if (key.isRevoked) return;
  state.byId.set(key.id, key);
  state.byDigest.set(key.digest, key);
  addToCount(state, key.user, 1);
}

function addToCount({ countByUser }: ApiKeysState, user: string, change: number): void {
  countByUser.set(user, (countByUser.get(user) ?? 0) + change);
}
