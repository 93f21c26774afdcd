/** The `halo profile` commands, which show coding agent settings and which devices have them. */

import { type Received, readAs } from '#command-line/api/read-response.js';
import { forKnownUser } from '#command-line/api/unknown-user.js';
import type { CommandGroup, CommandSpec } from '#command-line/program/command.js';
import {
  type Column,
  factsText,
  minor,
  tableText,
  timeColumn,
} from '#command-line/program/console.js';
import { terminalWidth } from '#command-line/program/terminal-width.js';
import { fixedDollars } from '#runtime/text/dollars.js';
import { fleetProfiles, userProfiles } from './schemas.js';

type Summary = Received<typeof fleetProfiles>;
type OfUser = Received<typeof userProfiles>;
type Value = OfUser['items'][number]['values'][number];
type Fact = readonly [name: string, value: string];

const NO_FILE = 'There is no profiles.yaml.\n';

const VALUES: ReadonlyArray<Column<Value>> = [
  { heading: 'CLIENT', value: ({ client }) => client },
  { heading: 'KEY', value: ({ key }) => key },
  {
    heading: 'FROM',
    value: ({ from, needsConsent }) => from.join(', ') + (needsConsent ? ' (needs consent)' : ''),
  },
  { heading: 'VALUE', value: ({ value }) => value },
];

const DEVICES: ReadonlyArray<Column<Summary['items'][number]>> = [
  { heading: 'DEVICE', value: ({ name }) => name },
  { heading: 'USER', value: ({ user }) => user },
  { heading: 'STATE', value: ({ state }) => state },
  { heading: 'HAS', value: ({ version }) => version ?? '-' },
  minor({ heading: 'ASSIGNED', value: ({ assigned }) => assigned ?? '-' }),
  minor(timeColumn('REPORTED', ({ reportedAt }) => reportedAt)),
  {
    heading: 'REASON',
    value: ({ problem, exclusions }) => [problem ?? [], exclusions].flat().join(' '),
  },
];

/** Formats the table of settings. On a terminal, a list's items of the same origin share a row. */
function valuesText(values: readonly Value[]): string {
  if (terminalWidth() === undefined) return tableText(VALUES, values);
  const rows = new Map<string, Value>();
  for (const one of values) {
    const id = JSON.stringify([one.client, one.key, one.from, one.needsConsent]);
    const earlier = rows.get(id);
    rows.set(id, earlier ? { ...one, value: `${earlier.value}, ${one.value}` } : one);
  }
  return tableText(VALUES, [...rows.values()]);
}

function userText({ user, teams, items }: OfUser): string {
  if (items.length === 0) return 'No profile applies. `halo profile status` shows why.\n';
  const texts = items.map(({ version, devices, values, problems }) => {
    const facts = factsText([
      ['user', user],
      ['teams', teams.join(', ') || '-'],
      ['version', version],
      ['devices', devices.join(', ') || '-'],
      ...problems.map((problem): Fact => ['problem', problem]),
    ]);
    return `${facts}\n${values.length === 0 ? 'No settings.\n' : valuesText(values)}`;
  });
  return texts.join('\n');
}

function stageFacts({ stage }: Summary): Fact[] {
  if (stage === undefined) return [];
  const { release, step, steps, share, pilot } = stage;
  const others = share > 0 ? [`${Number((share * 100).toPrecision(3))}% of devices`] : [];
  const who = [...pilot.map((team) => `team ${team}`), ...others].join(' and ');
  const arms = [stage.stable, stage.candidate].map((arm): Fact => {
    const dollars = fixedDollars(arm.microusdPerPrompt ?? 0, 4);
    const cost = arm.prompts ? `${dollars} per prompt, prompts: ${arm.prompts}` : 'no prompts';
    return [`  ${arm.version}`, `devices: ${arm.devices}, ${cost}`];
  });
  return [['stage', `${release}, step ${step} of ${steps}: ${who}`], ...arms];
}

function summaryText(summary: Summary, version: string | undefined): string {
  if (!summary.configured) return NO_FILE;
  const { states, excluded, problem, items } = summary;
  const tally = (all: Summary['versions']) =>
    all.map(({ name, devices }) => `${name}: ${devices}`).join(', ') || '-';
  const bounds = version === undefined ? 'their version bounds' : `the bounds of ${version}`;
  const gateway = summary.enforceVersions ? 'enforced' : 'not enforced';
  const facts = factsText([
    ['stable', summary.stable ?? '-'],
    ...(problem === undefined ? [] : [['problem', problem] as const]),
    ...stageFacts(summary),
    ['devices', tally(Object.entries(states).map(([name, devices]) => ({ name, devices })))],
    ['profiles', tally(summary.versions)],
    ...[...summary.clients, ...(summary.otherClients ?? [])].map(
      ({ client, versions }): Fact => [client, tally(versions)],
    ),
    ['excluded', `${excluded} by ${bounds} (${gateway} at gateways)`],
  ]);
  const more = summary.more ? `Only the first ${items.length} devices are listed.\n` : '';
  return items.length === 0 ? facts : `${facts}\n${tableText(DEVICES, items)}${more}`;
}

const STATUS: CommandSpec = {
  usage: 'status [version]',
  description: 'Show the stage, and the devices that are behind or that a version’s bounds exclude',
  prepare:
    ({ words: [version] }) =>
    async (api) => {
      const value = await api.call('GET /api/v1/fleet/profiles', { query: { version } });
      return { value, text: summaryText(readAs(fleetProfiles, value), version) };
    },
};

const SHOW: CommandSpec = {
  usage: 'show <user> [version]',
  description: 'Show a user’s merged settings, and where each value came from',
  prepare: ({ words: [user = '', version] }) =>
    forKnownUser(user, async (api) => {
      const value = await api.call('GET /api/v1/users/{user}/profile', {
        path: { user },
        query: { version },
      });
      return { value, text: userText(readAs(userProfiles, value)) };
    }),
};

export const PROFILE_COMMANDS: CommandGroup = {
  name: 'profile',
  description: 'Show the settings of coding agents, and which devices have them',
  commands: [STATUS, SHOW],
};
