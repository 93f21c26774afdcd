/**
 * Validates one version of `profiles.yaml`. A version has layers: `base`, and one per team. This
 * checks each key, and then merges each team with the base and with the other teams, to find
 * conflicts before a device does.
 *
 * A profile is a set of settings for coding agents ("clients"). A setting that could be unsafe
 * applies only on a device whose local consent file lists it, and gets a warning here.
 */

import { PROFILE_AGENTS, type ProfileAgent } from '#coding-agents/names.js';
import { entriesOf, listsKey, problemText } from '#coding-agents/profiles/entries.js';
import { type Layer, mergeLayers } from '#coding-agents/profiles/merge.js';
import {
  type ClientSettings,
  layersOf,
  type ProfileVersion,
} from '#coding-agents/profiles/user-profile.js';
import { PROFILE_PARTS } from '#coding-agents/registry/profile.js';
import type { Teams } from '#policy/files/teams-file.js';
import type { YamlReader } from '#runtime/yaml/yaml-reader.js';

/** The largest version. Claude Code accepts 1 MB, and a response holds two merged profiles. */
const VERSION_BYTES_MAX = 262_144;
/** Bounds the pairs that are compared. A device still rejects a conflict among the others. */
const COMPARED_TEAMS_MAX = 100;
/** The merge rules under which two layers can contradict each other. */
const CONFLICTING: readonly unknown[] = ['models', 'highest', 'lowest'];

type Path = readonly string[];

/**
 * The file's `consent`: keys that devices' consent files should list. It only silences warnings.
 */
type DeclaredConsent = { readonly [Client in ProfileAgent]?: readonly string[] | undefined };

export function checkVersion(
  yaml: YamlReader,
  name: string,
  version: ProfileVersion,
  { teams, consent }: { readonly teams: Teams; readonly consent: DeclaredConsent },
): void {
  const root = ['versions', name];
  if (Buffer.byteLength(JSON.stringify([version.base, ...version.teams])) > VERSION_BYTES_MAX) {
    yaml.atPath(root, `the version ${name} is larger than 256 KB`);
    return;
  }
  checkKeys(yaml, [...root, 'base'], version.base, consent);
  for (const [team, settings] of version.teams)
    checkKeys(yaml, [...root, 'teams', team], settings, consent);
  for (const client of PROFILE_AGENTS) checkMerges(yaml, root, { version, client, teams });
}

function checkKeys(
  yaml: YamlReader,
  root: Path,
  settings: ClientSettings,
  consent: DeclaredConsent,
): void {
  for (const client of PROFILE_AGENTS) {
    const { entries, problems } = entriesOf(client, settings[client]);
    for (const problem of problems) {
      yaml.atPath([...root, client, ...problem.path], problemText(client, problem));
    }
    for (const { path } of entries.filter(({ rule, value }) => !rule.isSafe(value))) {
      if (listsKey(consent[client], path)) continue;
      const message =
        'applies only on devices whose consent file lists it. If yours do, add it to `consent`';
      yaml.warnAt([...root, client, ...path], problemText(client, { path, message }));
    }
    for (const { key, message } of PROFILE_PARTS[client].warningsOf?.(settings[client] ?? {}) ??
      []) {
      yaml.warnAt([...root, client, key], problemText(client, { path: [key], message }));
    }
  }
}

interface Merging {
  readonly version: ProfileVersion;
  readonly client: ProfileAgent;
  readonly teams: Teams;
}

/**
 * Merges the base alone, each team with the base, and each pair of teams. A conflict between two
 * teams is an error if they have a member in common, and otherwise a warning.
 */
function checkMerges(yaml: YamlReader, root: Path, { version, client, teams }: Merging): void {
  const names = [...version.teams.keys()];
  const [base, ...ofTeams] = layersOf(version, client, { teams: names }) as [Layer, ...Layer[]];
  const report = (layers: readonly Layer[], place: Path, isError = true): boolean => {
    const { problems } = mergeLayers(layers);
    for (const problem of problems) {
      const path = [...root, ...place, client, ...problem.path];
      if (isError) yaml.atPath(path, problemText(client, problem));
      else yaml.warnAt(path, `for a user in both teams, ${problemText(client, problem)}`);
    }
    return problems.length > 0;
  };
  if (report([base], ['base'])) return;
  const compared: { readonly team: string; readonly layer: Layer }[] = [];
  for (const [at, all] of ofTeams.entries()) {
    const team = names[at] ?? '';
    const entries = all.entries.filter(({ rule }) => CONFLICTING.includes(rule.merge));
    const layer = { ...all, entries };
    if (entries.length === 0 || report([base, layer], ['teams', team])) continue;
    for (const other of compared) {
      report([other.layer, layer], ['teams', team], overlap(teams, team, other.team));
    }
    if (compared.length < COMPARED_TEAMS_MAX) compared.push({ team, layer });
  }
}

/**
 * Whether two teams list a common user or group. Members that different groups share are missed.
 */
function overlap({ all }: Teams, ...names: readonly string[]): boolean {
  const [one, other] = all.filter(({ name }) => names.includes(name));
  return (['users', 'groups'] as const).some((kind) => {
    const members = new Set(other?.[kind]);
    return one?.[kind].some((member) => members.has(member));
  });
}
