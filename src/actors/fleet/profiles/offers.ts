/**
 * Builds the merged coding agent settings that a device is offered in response to its report.
 *
 * A profile is the set of coding agent settings that `profiles.yaml` defines, in named versions. A
 * version has layers (`base`, and one per team), which are merged for the user’s teams. During a
 * rollout, a device can be offered a candidate version in addition to the stable one.
 */

import type { OfferedProfile, ProfileOffer } from '#coding-agents/profiles/delivery.js';
import type { Membership } from '#coding-agents/profiles/user-profile.js';
import type { Teams } from '#policy/files/teams-file.js';
import { teamsOf, unconfirmedTeamsOf } from '../../directory/teams.js';
import type { Snapshot } from '../posture.js';
import { assignVersion, profileOf } from './assignment.js';
import type { Staged } from './contract.js';
import type { Profiles } from './settings.js';

export interface ProfileSnapshot extends Snapshot {
  readonly profiles: Profiles | null;
  readonly teams: Teams;
}

export function membershipOf({ state, teams, nowMs }: ProfileSnapshot, user: string): Membership {
  const views = { groups: state.groups, links: state.bindings };
  return {
    teams: teamsOf(teams, views, user),
    unconfirmed: unconfirmedTeamsOf(teams, views, user, nowMs),
  };
}

/** Returns a device's stable profile and any candidate, or null if it must keep what it has. */
export function offerFor(
  at: ProfileSnapshot,
  { device, staging }: Staged & { readonly device: string },
): ProfileOffer | null {
  const { profiles } = at;
  if (profiles === null) return {};
  const user = at.state.devices.byId.get(device)?.user;
  if (user === undefined) return null;
  const membership = membershipOf(at, user);
  const offered = (version: string | undefined): OfferedProfile | undefined => {
    const profile = version === undefined ? undefined : profileOf(profiles, version, membership);
    if (version === undefined || profile === undefined) return undefined;
    const { digest, settings, problems } = profile;
    return { version, digest, settings, problems };
  };
  const { version, trial } = assignVersion(profiles, staging, device, membership.teams) ?? {};
  const assignedProfile = offered(version);
  if (assignedProfile === undefined) return null;
  if (trial === undefined) return { stable: assignedProfile };
  const stable = offered(trial.stable);
  return { ...(stable && { stable }), candidate: assignedProfile, run: trial.run };
}
