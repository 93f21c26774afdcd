/**
 * Checks whether a user is blocked: deprovisioned in the user directory, or on the kill list.
 *
 * Each user has a generation, a counter that increases when they are deprovisioned. A credential
 * stores the generation under which it was issued, and is invalid once the user’s is higher. A user
 * can also have several linked names, such as after a change of email address, and a kill of any of
 * them counts.
 */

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
  /**
   * Looks up a user’s linked names. After a rename, a kill is copied to the new name with a delay.
   * Passing this closes that gap, because the old name is checked too.
   */
  readonly bindings?: { namesOf(user: string): readonly string[] };
}

/** The default without a credential. It is never outdated, so only the user’s status counts. */
const NEWEST_GENERATION = Number.POSITIVE_INFINITY;

/**
 * Returns why the user is blocked, if so; deprovisioning takes precedence over a kill. `generation`
 * is the one under which the user's credential was issued, if there is a credential.
 */
export function userBlockOf(
  { directory, kills, bindings }: BlockViews,
  user: string,
  nowMs: number,
  generation = NEWEST_GENERATION,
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
export function isDeprovisioned(
  user: DirectoryUser | undefined,
  generation = NEWEST_GENERATION,
): boolean {
  return user !== undefined && (!user.active || wasDeprovisionedSince(user, generation));
}

/**
 * Whether the user was deprovisioned after a credential was issued under `generation`. That is
 * permanent: reinstating the user does not lower the generation, so the credential stays invalid.
 */
export function wasDeprovisionedSince(
  user: DirectoryUser | undefined,
  generation: number,
): boolean {
  return user !== undefined && generation < user.generation;
}

/**
 * Returns the current name of the user that an admin token is named after (`holder`). The token
 * keeps its name when the user is renamed. A later deprovisioning increases only the generation of
 * the new name, so that is the name to check. It is the first linked name that is still active.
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
