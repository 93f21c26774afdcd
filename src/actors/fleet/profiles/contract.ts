/**
 * The fleet actor's calls for profiles, the coding agent settings of `profiles.yaml`. The releases
 * actor owns the rollout of a profile version, so callers pass in its state (`Staging`).
 */

import type { ModelList } from '#client/admissions/admission-types.js';
import type { ProfileOffer } from '#coding-agents/profiles/delivery.js';
import type { Info } from '#http/schema/info.js';
import { read } from '#runtime/actors/contract.js';
import type { Staging } from '../../releases/contract.js';
import type { fleetProfiles, profileDevice, userProfiles } from './schemas.js';

export type FleetProfiles = Info<typeof fleetProfiles>;
export type ProfileDevice = Info<typeof profileDevice>;
export type UserProfiles = Info<typeof userProfiles>;

export interface Staged {
  /** Null if `profiles.yaml` names no release, or the leader has not stored it yet. */
  readonly staging: Staging | null;
  /** Evaluates this version instead of the assigned ones. Code: `profile_version_unknown`. */
  readonly version?: string | undefined;
}

/** The users whose devices all report the stable version, or all the candidate. */
export type ArmUsers = Readonly<Record<'stable' | 'candidate', readonly string[]>>;

export interface Tried {
  readonly candidate: string;
  /** The current run, and those of the earlier steps. */
  readonly runs: readonly string[];
}

/** What devices have reported about a candidate. */
export interface TrialReports {
  readonly accepting: number;
  readonly others: number;
  /** One for each user with a device that has rejected it. */
  readonly rejections: readonly string[];
}

export const PROFILE_CALLS = {
  /** Returns a device's profile, or null if its version is unavailable and it must keep its own. */
  profileOffer: read<Staged & { readonly device: string }, ProfileOffer | null>(),
  /** The lists of models of the teams of a device's user. */
  deviceModelLists: read<string, readonly ModelList[]>(),
  userProfiles: read<Staged & { readonly user: string }, UserProfiles>(),
  fleetProfiles: read<Staged, FleetProfiles & { readonly users: ArmUsers }>(),
  trialReports: read<Tried, TrialReports>(),
};
