/**
 * Tells whether an API key still works, which also depends on its user. The budgets and the API
 * keys actors both need that, and the file is here because the API keys module imports this one.
 */
import { type KeyRecords, keysView, type StoredKey } from '#identity/api-keys.js';
import type { Followed } from '#runtime/streams/followed.js';
import { EMPTY_VIEWS } from '#runtime/streams/shared-view.js';
import type { Views } from '#storage/writes/storage-types.js';
import { wasDeprovisionedSince } from '../directory/user-block.js';
import { type DirectoryState, directoryView } from '../directory/views/state.js';

export class KeyStanding {
  /** For the actor's `shares`. */
  static readonly views = [keysView, directoryView];

  readonly keys: Followed<KeyRecords>;
  readonly directory: Followed<DirectoryState>;

  constructor(views: Views = EMPTY_VIEWS) {
    this.keys = views.use(keysView);
    this.directory = views.use(directoryView);
  }

  find(id: string): StoredKey | undefined {
    return this.keys.byId.get(id);
  }

  /** Unlike an expiry, a rotation cannot undo this. */
  isRevoked(key: StoredKey): boolean {
    return key.isRevoked || wasDeprovisionedSince(this.directory.get(key.user), key.generation);
  }

  isWorking(key: StoredKey, nowMs: number): boolean {
    return nowMs < key.expiresAtMs && !this.isRevoked(key);
  }
}
