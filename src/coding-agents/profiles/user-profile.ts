/**
 * Computes a user's profile, the coding agent settings that their devices get: the base of one
 * version of `profiles.yaml`, merged with the settings of the user's teams.
 */
import { hash } from 'node:crypto';
import { PROFILE_AGENTS, type ProfileAgent, perAgent } from '../names.js';
import { entriesOf, problemText, type Settings, settingsOf } from './entries.js';
import { type Layer, type MergedEntry, mergeLayers } from './merge.js';

export type ClientSettings = { readonly [Client in ProfileAgent]?: Settings };

export interface ProfileVersion {
  readonly base: ClientSettings;
  readonly teams: ReadonlyMap<string, ClientSettings>;
}

export interface Membership {
  /** In the order of `teams.yaml`. */
  readonly teams: readonly string[];
  /**
   * Those of `teams` in which the user's membership is known only from a stale or an earlier
   * sign-in, so the user may have left. Their restrictions still apply. Their settings that need
   * consent on a device, such as a hook or a permission, are left out.
   */
  readonly unconfirmed?: readonly string[];
}

export interface UserProfile {
  /** Identifies the settings, so that a device can report which ones it has. */
  readonly digest: string;
  readonly settings: ClientSettings;
  readonly entries: Readonly<Record<ProfileAgent, readonly MergedEntry[]>>;
  /** The values that were left out, because they conflict with those of another team. */
  readonly problems: readonly string[];
}

/** Enough to tell a few versions apart, and too short to be masked as a secret. */
const DIGEST_LENGTH = 12;

const BASE_LAYER = 'base';

function teamLayer(team: string): string {
  return `team ${team}`;
}

/** A version's settings, by the layers' names as a merged entry lists them in `from`. */
export function settingsByLayer({ base, teams }: ProfileVersion): Map<string, ClientSettings> {
  const ofTeams = [...teams].map(([team, settings]) => [teamLayer(team), settings] as const);
  return new Map([[BASE_LAYER, base], ...ofTeams]);
}

export function layersOf(
  version: ProfileVersion,
  client: ProfileAgent,
  { teams, unconfirmed = [] }: Membership,
): Layer[] {
  const { entries } = entriesOf(client, version.base[client]);
  const ofTeams = teams.map((team) => {
    const all = entriesOf(client, version.teams.get(team)?.[client]).entries;
    const isGranted = !unconfirmed.includes(team);
    const own = all.filter(({ rule, value }) => isGranted || rule.isSafe(value));
    return { name: teamLayer(team), entries: own };
  });
  return [{ name: BASE_LAYER, entries, isDefault: true }, ...ofTeams];
}

export function userProfile(version: ProfileVersion, membership: Membership): UserProfile {
  const merged = perAgent(PROFILE_AGENTS, (client) =>
    mergeLayers(layersOf(version, client, membership)),
  );
  const entries = perAgent(PROFILE_AGENTS, (client) => merged[client].entries);
  const settings = perAgent(PROFILE_AGENTS, (client) => settingsOf(entries[client]));
  const problems = PROFILE_AGENTS.flatMap((client) =>
    merged[client].problems.map((problem) => problemText(client, problem)),
  );
  const digest = hash('sha256', JSON.stringify(settings)).slice(0, DIGEST_LENGTH);
  return { digest, settings, entries, problems };
}
