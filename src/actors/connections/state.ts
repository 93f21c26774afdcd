/**
 * The documents that hold connections, open attempts to connect, and registered OAuth clients. They
 * are not a stream, so that a replaced or deleted token leaves the database immediately, and no
 * replica keeps all users' tokens in memory.
 */
import { hash } from 'node:crypto';
import { fromJson } from '#runtime/json.js';
import type { Followed } from '#runtime/streams/followed.js';
import type { DocumentKey } from '#storage/store.js';
import type { Views } from '#storage/writes/storage-types.js';
import { wasDeprovisionedSince } from '../directory/user-block.js';
import { type DirectoryState, directoryView } from '../directory/views/state.js';
import type { ConnectionKey, StoredConnection } from './contract.js';

/** One document per user, with all of their connections. */
export const USER_KIND = 'connections';
export const ATTEMPT_KIND = 'connection-attempt';
export const CLIENT_KIND = 'connection-client';

export class ConnectionsState {
  readonly directory: Followed<DirectoryState>;
  /** Users whose connections may have been ended by a deprovisioning since they were checked. */
  readonly unchecked = new Set<string>();

  constructor(views: Views) {
    this.directory = views.use(directoryView, (changed) => {
      if (changed !== undefined && changed.generation > 0) this.unchecked.add(changed.user);
    });
  }

  isEnded({ user, generation }: Pick<StoredConnection, 'user' | 'generation'>): boolean {
    return wasDeprovisionedSince(this.directory.get(user), generation);
  }
}

/** Returns a digest of the parts, so that every ID has the same short form. */
export function documentId(...parts: readonly string[]): string {
  return hash('sha256', JSON.stringify(parts), 'base64url');
}

export function userKey(user: string): DocumentKey {
  return { kind: USER_KIND, id: documentId(user) };
}

export function attemptKey({ user, server }: ConnectionKey): DocumentKey {
  return { kind: ATTEMPT_KIND, id: documentId(user, server) };
}

export function clientKey(id: string): DocumentKey {
  return { kind: CLIENT_KIND, id };
}

export function connectionsIn(body: string | undefined): readonly StoredConnection[] {
  return body === undefined ? [] : (fromJson(body) as { items: StoredConnection[] }).items;
}
