/**
 * `teams.yaml`: each team's members, leads and allowed models. Policies, kills and budgets all
 * refer to these teams.
 */
import { array, defaulted, define, object, optional } from 'superstruct';
import { DAY_MS } from '#runtime/time/units.js';
import { flag, name } from '#runtime/yaml/yaml-values.js';
import { referencesIn } from '../names/references.js';
import { canonicalUser } from '../request/user-name.js';
import type { SettingsFile } from './settings-file.js';

const TEAMS_MAX = 1_000;
/** The most models in one list, because every admission carries its caller's lists. */
export const LISTED_MODELS_MAX = 100;
/** An entry of a list of models. Spaces and commas mean that several were written as one. */
export const MODEL_PATTERN = /^[!-+\--~]{1,256}$/;
const MEMBER_KINDS = ['groups', 'users', 'agents'] as const;

/**
 * Signs of a mistake in a member's name: list separators, wildcards or word processor characters.
 */
const UNLIKELY = {
  groups: /^$|^\s|\s$|[*\u00a0“”\p{Cf}]/u,
  leads: /^$|[\s,;<*“”\p{Cf}]/u,
  users: /^$|[\s,;<*“”\p{Cf}]/u,
  agents: /^$|::|[\s,;*“”\p{Cf}]/u,
};

export type Members = { readonly [Kind in (typeof MEMBER_KINDS)[number]]: readonly string[] };

export interface Team extends Members {
  readonly name: string;
  /**
   * The users who see the team's spend and decide its budget requests. A lead need not be a member.
   */
  readonly leads?: readonly string[];
  /** Patterns of the only models that its members may call. */
  readonly models?: readonly string[] | undefined;
}

export interface Teams {
  /** In file order. */
  readonly all: readonly Team[];
  /** Indexes into `all`, by the kind and name of a member, such as `users ann`. */
  readonly byMember: ReadonlyMap<string, readonly number[]>;
  /** Whether the groups of a user's last sign-in grant access. They restrict it in any case. */
  readonly signInGroups?: boolean | undefined;
  readonly signInMaxAgeMs?: number | undefined;
}

/**
 * A team's name. Must be valid in kills and budgets, which trim names and reject control
 * characters.
 */
const teamName = define<string>('name', (value) => {
  const isName = typeof value === 'string' && /^[^\p{Cc}\p{Cs}]{1,256}$/u.test(value);
  return (
    (isName && value === value.trim()) || 'must be a name of 1 to 256 characters; quote a number'
  );
});
const names = defaulted(array(name), []);
const maxAge = define<string>('days', (value) => {
  const isDays = typeof value === 'string' && /^[1-9]\d{0,2}d$/.test(value);
  return isDays || 'must be a number of days from 1d to 999d';
});
const modelPattern = define<string>('model', (value) => {
  const isPattern = typeof value === 'string' && MODEL_PATTERN.test(value);
  return isPattern || 'must be one model’s name, or a pattern such as claude-haiku-*';
});
const file = object({
  signInGroups: optional(flag),
  signInMaxAge: optional(maxAge),
  teams: array(
    object({
      name: teamName,
      groups: names,
      users: names,
      agents: names,
      leads: names,
      models: optional(array(modelPattern)),
    }),
  ),
});

export const teamsFile: SettingsFile<Teams> = {
  name: 'teams.yaml',
  absent: { all: [], byMember: new Map() },
  read: (yaml) => {
    const { teams: written, signInGroups, signInMaxAge } = yaml.read(file) ?? {};
    if (written === undefined) return undefined;
    if (written.length > TEAMS_MAX) yaml.atPath(['teams'], `teams: list at most ${TEAMS_MAX}`);
    const all = written.map((team) => ({
      ...team,
      users: team.users.map(canonicalUser),
      leads: team.leads.map(canonicalUser),
    }));
    const seen = new Set<string>();
    for (const [index, team] of all.entries()) {
      const folded = team.name.normalize().toLowerCase();
      if (seen.has(folded)) yaml.atPath(['teams', index, 'name'], 'duplicate team name');
      seen.add(folded);
      for (const kind of [...MEMBER_KINDS, 'leads'] as const) {
        for (const [at, member] of team[kind].entries()) {
          if (!UNLIKELY[kind].test(member)) continue;
          const message = `${JSON.stringify(member)} may match nobody: list one name per item`;
          yaml.warnAt(['teams', index, kind, at], message);
        }
      }
      if (team.models?.length === 0 || (team.models?.length ?? 0) > LISTED_MODELS_MAX) {
        const message = `models: list 1 to ${LISTED_MODELS_MAX}, or remove the key to allow all`;
        yaml.atPath(['teams', index, 'models'], message);
      }
      if (keysOf(team).length === 0) yaml.warnAt(['teams', index], `${team.name} has no members`);
    }
    const signInMaxAgeMs = signInMaxAge && Number.parseInt(signInMaxAge, 10) * DAY_MS;
    return {
      ...indexTeams(all),
      ...(signInGroups && { signInGroups }),
      ...(signInMaxAgeMs && { signInMaxAgeMs }),
    };
  },
  defines: ({ all }) => all.map(({ name }) => ({ kind: 'team', name })),
  users: ({ all }) => all.flatMap(({ users, leads = [] }) => [...users, ...leads]),
  references: ({ all }) =>
    all.flatMap(({ groups, agents, models }, at) => [
      ...referencesIn(['teams', at, 'models'], models, { kind: 'model', usage: 'pattern' }),
      ...referencesIn(['teams', at, 'groups'], groups, { kind: 'group' }),
      ...referencesIn(['teams', at, 'agents'], agents, { kind: 'agent' }),
    ]),
};

export function indexTeams(all: readonly Team[]): Teams {
  const byMember = new Map<string, number[]>();
  for (const [index, team] of all.entries()) {
    for (const key of keysOf(team)) byMember.getOrInsert(key, []).push(index);
  }
  return { all, byMember };
}

/** The names of the teams that list any of these, in file order. */
export function teamsWith({ all, byMember }: Teams, members: Members): string[] {
  const indexes = new Set(keysOf(members).flatMap((key) => byMember.get(key) ?? []));
  return [...indexes].sort((one, other) => one - other).flatMap((at) => all[at]?.name ?? []);
}

export function isListedIn(
  { all, byMember }: Teams,
  team: string,
  kind: keyof Members,
  member: string,
): boolean {
  return byMember.get(`${kind} ${member}`)?.some((at) => all[at]?.name === team) ?? false;
}

/** The lists of models that these teams have. */
export function modelListsOf(
  { all }: Teams,
  teams: readonly string[],
): { of: 'team'; name: string; models: readonly string[] }[] {
  return all
    .filter(({ name, models }) => models !== undefined && teams.includes(name))
    .map(({ name, models = [] }) => ({ of: 'team' as const, name, models }));
}

function keysOf(members: Members): string[] {
  return MEMBER_KINDS.flatMap((kind) => members[kind].map((one) => `${kind} ${one}`));
}
