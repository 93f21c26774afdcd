/**
 * The access currently granted by approved requests. Each actor that enforces it follows the stream
 * in its own catch-up read, as it does for the user directory.
 */

import { mayActAs, ROLES, type Role, type TemporaryRoles } from '#identity/roles.js';
import { MultiMap } from '#runtime/collections/multi-map.js';
import type { StoredRecord } from '#storage/store.js';
import type { DirectoryState } from '../../directory/views/state.js';
import {
  type AccessRequest,
  decodeRequest,
  isGranted,
  ROLE_KIND,
  requestStateOf,
} from '../record.js';

export interface TimedRoles {
  readonly roles: readonly Role[];
  /** When the first temporary role expires. Infinity if there is none. */
  readonly untilMs: number;
  /** Absent if no role comes from an access request. */
  readonly temporary?: TemporaryRoles;
}

/**
 * For each needed role that the user does not hold permanently, the active grant of it that lasts
 * longest. Undefined if no grant supplies one of them.
 */
export function backingGrants(
  active: readonly AccessRequest[],
  permanent: readonly Role[],
  needed: readonly Role[],
): readonly AccessRequest[] | undefined {
  const longestFirst = active
    .filter(({ kind }) => kind === ROLE_KIND)
    .sort((one, other) => (other.endsAtMs ?? 0) - (one.endsAtMs ?? 0));
  const found = needed
    .filter((role) => !mayActAs(permanent, role))
    .map((role) => longestFirst.find(({ item }) => mayActAs([item as Role], role)));
  return found.every((grant) => grant !== undefined) ? [...new Set(found)] : undefined;
}

export function cappedBy(grants: readonly AccessRequest[], untilMs: number): number {
  return Math.min(untilMs, ...grants.map(({ endsAtMs = untilMs }) => endsAtMs));
}

export class Grants {
  private readonly bySlot = new Map<number, AccessRequest>();
  private readonly byUser = new MultiMap<AccessRequest>();
  private readonly byBacker = new MultiMap<AccessRequest>();

  get isEmpty(): boolean {
    return this.bySlot.size === 0;
  }

  /** Applies a record, and returns the users whose grants may have changed. */
  apply({ body }: StoredRecord): readonly string[] {
    const request = decodeRequest(body);
    const before = this.bySlot.get(request.slot);
    if (before !== undefined) {
      this.bySlot.delete(before.slot);
      this.byUser.remove(before.user, before);
      for (const [user] of before.backers ?? []) this.byBacker.remove(user, before);
    }
    if (isGranted(request) && request.raise === undefined) {
      this.bySlot.set(request.slot, request);
      this.byUser.add(request.user, request);
      for (const [user] of request.backers ?? []) this.byBacker.add(user, request);
    }
    return [
      ...(before === undefined ? [] : [before.user]),
      ...(isGranted(request) ? [request.user] : []),
    ];
  }

  /** Users with a grant that depends on one of this user's. */
  backedBy(user: string): readonly string[] {
    return this.byBacker.of(user).map((request) => request.user);
  }

  /** The user's active grants at that storage time. */
  of(
    user: string,
    directory: Pick<DirectoryState, 'get'>,
    nowMs: number,
  ): readonly AccessRequest[] {
    if (this.isEmpty) return [];
    return this.byUser
      .of(user)
      .filter((request) => requestStateOf(request, directory, nowMs).status === 'approved');
  }

  /** Adds temporary roles to `held`, the user's permanent ones. */
  rolesOf(
    user: string,
    held: readonly Role[],
    directory: Pick<DirectoryState, 'get'>,
    nowMs: number,
  ): TimedRoles {
    const granted = this.of(user, directory, nowMs).filter(({ kind }) => kind === ROLE_KIND);
    if (granted.length === 0) return { roles: held, untilMs: Number.POSITIVE_INFINITY };
    const roles = ROLES.filter(
      (role) => held.includes(role) || granted.some(({ item }) => item === role),
    );
    const ends = granted.map(({ endsAtMs }) => endsAtMs ?? nowMs);
    const adminUntilMs = backingGrants(granted, held, ['admin'])?.[0]?.endsAtMs;
    const temporary = { permanent: held, ...(adminUntilMs === undefined ? {} : { adminUntilMs }) };
    return { roles, untilMs: Math.min(...ends), temporary };
  }
}
