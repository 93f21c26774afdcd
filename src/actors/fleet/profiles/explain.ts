/** Explains a user's coding agent settings for `halo profile show`: each value, and its layers. */

import { PROFILE_AGENTS } from '#coding-agents/names.js';
import { without } from '#coding-agents/profiles/combine.js';
import { valueIn } from '#coding-agents/profiles/entries.js';
import {
  type ProfileVersion,
  settingsByLayer,
  type UserProfile,
} from '#coding-agents/profiles/user-profile.js';
import type { Clock } from '#runtime/time/clock.js';
import { scan } from '../inventory.js';
import { assignVersion, profileOf, stableVersion } from './assignment.js';
import type { Staged, UserProfiles } from './contract.js';
import { membershipOf, type ProfileSnapshot } from './offers.js';

type Value = UserProfiles['items'][number]['values'][number];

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
  const names = (version === undefined ? usual : [version]).filter((name) => name !== undefined);
  const items = names.flatMap((name) => {
    const layers = profiles.versions.get(name);
    const profile = profileOf(profiles, name, membership);
    if (layers === undefined || profile === undefined) return [];
    const devices = assigned.get(name) ?? [];
    const values = valuesOf(profile, layers);
    return { version: name, devices, values, problems: profile.problems };
  });
  return { user, teams, items };
}

/**
 * Lists each setting with its layers. A list that adds up has a row per item, with its own source.
 */
function valuesOf(profile: UserProfile, version: ProfileVersion): Value[] {
  const layers = settingsByLayer(version);
  return PROFILE_AGENTS.flatMap((client) =>
    profile.entries[client].flatMap(({ path, value, rule, from }) => {
      const row = { client, key: path.join('.'), needsConsent: !rule.isSafe(value) };
      if (rule.merge !== 'all') return { ...row, value: JSON.stringify(value), from };
      const hasItem = (layer: string, item: unknown): boolean => {
        const list = valueIn(layers.get(layer)?.[client] ?? {}, path) as unknown[];
        return without([item], list).length === 0;
      };
      return (value as unknown[]).map((item) => ({
        ...row,
        value: JSON.stringify(item),
        from: from.filter((layer) => hasItem(layer, item)),
      }));
    }),
  );
}
