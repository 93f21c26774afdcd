/**
 * Builds the merged coding agent settings that a device is offered in response to its report, and
 * explains a user's settings for `halo profile show`.
 *
 * A profile is the set of coding agent settings that `profiles.yaml` defines, in named versions. A
 * version has layers (`base`, and one per team), which are merged for the user’s teams. During a
 * rollout, a device can be offered a candidate version in addition to the stable one.
 */

import { PROFILE_AGENTS } from '#coding-agents/names.js';
import { without } from '#coding-agents/profiles/combine.js';
import type { OfferedProfile, ProfileOffer } from '#coding-agents/profiles/delivery.js';
import { valueIn } from '#coding-agents/profiles/entries.js';
import type { Membership, UserProfile } from '#coding-agents/profiles/user-profile.js';
import type { Teams } from '#policy/files/teams-file.js';
import type { Clock } from '#runtime/time/clock.js';
import { teamsOf, unconfirmedTeamsOf } from '../../directory/teams.js';
import { scan } from '../inventory.js';
import type { Snapshot } from '../posture.js';
import { assignVersion, profileOf, stableVersion } from './assignment.js';
import type { Staged, UserProfiles } from './contract.js';
import type { Profiles } from './settings.js';

export interface ProfileSnapshot extends Snapshot {
  readonly profiles: Profiles | null;
  readonly teams: Teams;
}

type Value = UserProfiles['items'][number]['values'][number];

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

/** One item for each version that a device of the user is assigned, or else the stable one. */
export async function profilesOfUser(
  at: ProfileSnapshot,
  clock: Clock,
  { user, staging, version }: Staged & { readonly user: string },
): Promise<UserProfiles> {
  const { profiles } = at;
  const membership = membershipOf(at, user);
  const { teams } = membership;
  if (profiles === null) return { user, teams, items: [] };
  const assigned = new Map<string | undefined, string[]>();
  await scan(at, clock, { after: 0, user, withSignIns: true }, ({ id, name }) => {
    const deviceVersion = assignVersion(profiles, staging, id, teams)?.version;
    assigned.getOrInsert(deviceVersion, []).push(name);
    return true;
  });
  const usual = assigned.size > 0 ? [...assigned.keys()] : [stableVersion(profiles, staging)];
  const items = (version === undefined ? usual : [version]).flatMap((name) => {
    const profile = name === undefined ? undefined : profileOf(profiles, name, membership);
    if (name === undefined || profile === undefined) return [];
    const devices = assigned.get(name) ?? [];
    const values = valuesOf(profile, profiles, name);
    return { version: name, devices, values, problems: profile.problems };
  });
  return { user, teams, items };
}

/**
 * Lists each setting with its layers. A list that adds up has a row per item, with its own source.
 */
function valuesOf(profile: UserProfile, profiles: Profiles, name: string): Value[] {
  const version = profiles.versions.get(name);
  const layerNamed = (layer: string) =>
    layer === 'base' ? version?.base : version?.teams.get(layer.slice('team '.length));
  return PROFILE_AGENTS.flatMap((client) =>
    profile.entries[client].flatMap(({ path, value, rule, from }) => {
      const row = { client, key: path.join('.'), needsConsent: !rule.isSafe(value) };
      if (rule.merge !== 'all') return { ...row, value: JSON.stringify(value), from };
      const lists = (layer: string, item: unknown): boolean =>
        without([item], valueIn(layerNamed(layer)?.[client] ?? {}, path) as unknown[]).length === 0;
      return (value as unknown[]).map((item) => ({
        ...row,
        value: JSON.stringify(item),
        from: from.filter((layer) => lists(layer, item)),
      }));
    }),
  );
}
