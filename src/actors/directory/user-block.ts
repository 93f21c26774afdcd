/** Whether a user is blocked: deprovisioned in the user directory, or on the kill list. */

import type { Followed } from '#runtime/streams/followed.js';
import type { KillListState } from '../kill-list/views/state.js';
import type { DirectoryUser } from './contract.js';
import type { DirectoryState } from './views/state.js';

export interface UserBlock {
  readonly cause: 'deprovisioned' | 'killed';
  /** The user's name, or the linked name that is killed. */
  readonly name: string;
}

export interface BlockViews {
  readonly directory: Pick<DirectoryState, 'get'>;
  readonly kills: Followed<KillListState>;
  /** A kill is copied to a user's new name only later. With these links, it applies immediately. */
  readonly bindings?: { namesOf(user: string): readonly string[] };
}

/** The generation of a credential that would be issued now, which no deprovisioning has ended. */
const CURRENT = Number.POSITIVE_INFINITY;

/**
 * Returns why the user is blocked, if so; deprovisioning takes precedence over a kill. `generation`
 * is the one under which the user's credential was issued, if there is a credential.
 */
export function userBlockOf(
  { directory, kills, bindings }: BlockViews,
  user: string,
  nowMs: number,
  generation = CURRENT,
): UserBlock | undefined {
  if (isDeprovisioned(directory.get(user), generation))
    return { cause: 'deprovisioned', name: user };
  if (kills.entries.size === 0) return undefined;
  const names = bindings?.namesOf(user) ?? [user];
  const name = names.find((one) => isUserKilled(kills, one, nowMs));
  return name === undefined ? undefined : { cause: 'killed', name };
}

/**
 * Whether the user is inactive, or was deprovisioned after a credential was issued under
 * `generation`. On the hot path, so it does not allocate.
 */
export function isDeprovisioned(user: DirectoryUser | undefined, generation = CURRENT): boolean {
  return user !== undefined && (!user.active || wasDeprovisionedSince(user, generation));
}

/**
 * Whether the user was deprovisioned after `generation`. Unlike a lack of SCIM provisioning, that
 * is permanent: reinstating the user revives no credential.
 */
export function wasDeprovisionedSince(
  user: DirectoryUser | undefined,
  generation: number,
): boolean {
  return user !== undefined && generation < user.generation;
}

/**
 * The name under which the holder of an admin token is known now. The token keeps working after a
 * rename, but a later deprovisioning changes only the generation of the new name.
 */
export function currentNameOf(
  { directory, bindings }: Required<Omit<BlockViews, 'kills'>>,
  holder: string,
): string {
  return bindings.namesOf(holder).find((name) => !isDeprovisioned(directory.get(name))) ?? holder;
}

export function isUserKilled(kills: Followed<KillListState>, user: string, nowMs: number): boolean {
  return kills.isKilled('user', user, nowMs);
}

/** Whether the user is killed under any of their linked names. */
export function isIdentityKilled(
  { kills, bindings }: Required<Omit<BlockViews, 'directory'>>,
  user: string,
  nowMs: number,
): boolean {
  return bindings.namesOf(user).some((name) => isUserKilled(kills, name, nowMs));
}
