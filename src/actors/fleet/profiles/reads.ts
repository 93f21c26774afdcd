/** Implements the fleet actor's reads for profiles, which `contract.ts` declares. */

import { httpProblems } from '#http/problems/problems.js';
import { modelListsOf, teamsFile } from '#policy/files/teams-file.js';
import { problemError } from '#runtime/problem.js';
import type { Clock } from '#runtime/time/clock.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { Reads } from '#storage/writes/actor-parts.js';
import type { fleet } from '../contract.js';
import { fleetProblems } from '../problems.js';
import { postureFile } from '../settings.js';
import type { FleetState } from '../state.js';
import { summarizeProfiles, trialReports } from './adoption.js';
import type { PROFILE_CALLS } from './contract.js';
import { profilesOfUser } from './explain.js';
import { membershipOf, offerFor, type ProfileSnapshot } from './offers.js';
import { profilesFile } from './settings.js';

export function profileReads(
  settings: AcceptedSettings,
  clock: Clock,
): Pick<Reads<typeof fleet, FleetState>, keyof typeof PROFILE_CALLS> {
  const at = (state: FleetState, nowMs: number, version?: string): ProfileSnapshot => {
    // Before the policy is loaded, "no profile" would make devices remove theirs.
    if (settings.isAwaited) throw problemError(httpProblems.policy_awaited);
    const profiles = settings.of(profilesFile);
    if (version !== undefined && !profiles?.versions.has(version)) {
      throw problemError(fleetProblems.profile_version_unknown);
    }
    const teams = settings.of(teamsFile);
    return { state, nowMs, profiles, teams, settings: settings.of(postureFile) };
  };
  return {
    profileOffer: (state, input, context) => offerFor(at(state, context.storeTimeMs), input),
    deviceModelLists: (state, device, context) => {
      const now = at(state, context.storeTimeMs);
      const user = state.devices.byId.get(device)?.user;
      return user === undefined ? [] : modelListsOf(now.teams, membershipOf(now, user).teams);
    },
    userProfiles: (state, input, context) =>
      profilesOfUser(at(state, context.storeTimeMs, input.version), clock, input),
    fleetProfiles: (state, input, context) =>
      summarizeProfiles(at(state, context.storeTimeMs, input.version), clock, input),
    trialReports: (state, input, context) =>
      trialReports(at(state, context.storeTimeMs), clock, input),
  };
}
