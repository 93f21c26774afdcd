/**
 * Decides which version of `profiles.yaml` a device gets, and merges that version's settings for
 * the user's teams. A device gets the stable version, unless a rollout or an experiment (`Staging`)
 * assigns it the candidate. A rollout's pilot teams get the candidate first.
 *
 * A profile is the set of coding agent settings that `profiles.yaml` defines, in named versions. A
 * "run" is one period of a rollout or an experiment.
 */

import { assign } from '#client/releases/assignment.js';
import {
  type Membership,
  type UserProfile,
  userProfile,
} from '#coding-agents/profiles/user-profile.js';
import type { Staging } from '../../releases/contract.js';
import type { Profiles } from './settings.js';

export interface Assignment {
  readonly version: string;
  /** For a candidate: its run, and the version to use instead if the device rejects it. */
  readonly trial?: { readonly run: string; readonly stable: string };
}

/** Whether this is a rollout's first step, in which only the pilot teams get the candidate. */
export function isPilotStep({ pilot }: Profiles, staging: Staging | null): boolean {
  return pilot.length > 0 && staging?.config.kind === 'rollout' && staging.step === 1;
}

/** Returns the stable version's name, or undefined until the leader has stored the release. */
export function stableVersion(profiles: Profiles, staging: Staging | null): string | undefined {
  return profiles.release === undefined
    ? [...profiles.versions.keys()][0]
    : staging?.config.current;
}

export function assignVersion(
  profiles: Profiles,
  staging: Staging | null,
  device: string,
  teams: readonly string[],
): Assignment | undefined {
  const stable = stableVersion(profiles, staging);
  if (stable === undefined) return undefined;
  if (staging === null) return { version: stable };
  const { config } = staging;
  const isPilot = config.kind === 'rollout' && profiles.pilot.some((one) => teams.includes(one));
  const nonPilotShare = isPilotStep(profiles, staging) ? 0 : (config.share ?? 0);
  const { value, run, arm } = assign({ ...config, share: isPilot ? 1 : nonPilotShare }, device);
  const isTried = arm === 'candidate' && run !== undefined;
  return isTried ? { version: value, trial: { run, stable } } : { version: value };
}

/**
 * The most merged profiles to cache. Most users share their teams, so it is rarely full and
 * cleared.
 */
const MERGED_MAX = 2_000;
const merged = new WeakMap<Profiles, Map<string, UserProfile>>();

/** Returns a version's settings merged for the teams, or undefined if the file no longer has it. */
export function profileOf(
  profiles: Profiles,
  name: string,
  { teams, unconfirmed = [] }: Membership,
): UserProfile | undefined {
  const version = profiles.versions.get(name);
  if (version === undefined) return undefined;
  const cache = merged.get(profiles) ?? new Map<string, UserProfile>();
  merged.set(profiles, cache);
  const membership = { teams: teams.filter((team) => version.teams.has(team)), unconfirmed };
  const key = JSON.stringify([name, membership]);
  const profile = cache.get(key) ?? userProfile(version, membership);
  if (cache.size >= MERGED_MAX) cache.clear();
  cache.set(key, profile);
  return profile;
}
