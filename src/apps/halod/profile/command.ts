/**
 * `halod profile`, which fetches and shows the settings that the organization gives to coding
 * agents. It also has the steps with which `halod setup` and `halod status` handle that profile.
 *
 * A client is a coding agent, such as Claude Code. The last fetched profile is cached on the
 * device, and its values are written into the client's settings file, alongside those of `halod
 * setup`.
 */

import { existsSync } from 'node:fs';
import { type Finding, note } from '#coding-agents/finding.js';
import { type CodingAgent, isProfileAgent, PROFILE_AGENTS } from '#coding-agents/names.js';
import { boundsOf, exclusionOf, installCommand } from '#coding-agents/profiles/client-version.js';
import { entriesOf } from '#coding-agents/profiles/entries.js';
import { blockText, type Console, factsText, printable } from '#command-line/program/console.js';
import { EXIT_DONE, EXIT_FAILED } from '#command-line/program/exit-codes.js';
import { terminalWidth } from '#command-line/program/terminal-width.js';
import { attempt } from '../attempt.js';
import { fetchBudgets } from '../budget.js';
import type { Device } from '../device.js';
import { deviceOf, type Given, stateOf } from '../device-options.js';
import type { Host } from '../host.js';
import type { DeviceContext } from '../setup/installations.js';
import { filesOf } from '../setup/machine.js';
import type { StateDirectory } from '../state.js';
import { type Cache, lacksModelLists, readCache } from './cache.js';
import { Delivery } from './deliver.js';
import { refreshProfile } from './refresh.js';
import { writeSection } from './user-section.js';

type Row = readonly [string, string];

export async function profileCommand(given: Given, console: Console, host: Host): Promise<number> {
  const device = await deviceOf(given, console, host);
  const state = stateOf(given, host);
  let exitCode = EXIT_DONE;
  await refreshProfile(device, { state, environment: console.environment, host }).catch((error) => {
    console.err(`halod: cannot refresh the profile: ${printable(error.message)}\n`);
    exitCode = EXIT_FAILED;
  });
  console.out(profileText(readCache(state, device.identity.id)));
  return exitCode;
}

function profileText(cache: Cache | undefined): string {
  if (cache?.report.version === undefined) return 'This device has no profile.\n';
  const values = PROFILE_AGENTS.flatMap((client) =>
    entriesOf(client, cache.settings[client]).entries.map(
      ({ path, value }): Row => [client, `${path.join('.')}: ${valueText(value)}`],
    ),
  );
  const notes = [...profileFindings(cache), ...exclusionsOf(cache)].map(
    ({ text, fix }): Row => ['note', `${text} ${fix}`],
  );
  const heading: Row[] = [['profile', cache.report.version], ...notes];
  if (terminalWidth() === undefined) return factsText([...heading, ...values]);
  // A note can have a command, which must stay on one line.
  return `${factsText(heading)}\n${blockText(values)}`;
}

/** Formats a value as JSON. A terminal gets spaces between items, so that a long list can wrap. */
function valueText(value: unknown): string {
  if (terminalWidth() === undefined) return JSON.stringify(value);
  return JSON.stringify(value, undefined, 1).replaceAll(/\n */g, ' ');
}

export function profileFindings(cache: Cache | undefined): Finding[] {
  if (cache === undefined) return [];
  const { problem, rejectedRun } = cache.report;
  const what = rejectedRun
    ? 'This device rejected a new profile'
    : 'The profile applies only in part';
  const advice = 'If that is not yours to fix, your Halos administrator sees it too.';
  return problem === undefined ? [] : [note(`${what}: ${problem}.`, advice)];
}

/** Returns a note for each client whose installed version the profile does not allow. */
function exclusionsOf(cache: Cache): Finding[] {
  return PROFILE_AGENTS.flatMap((client) => {
    const bounds = boundsOf(cache.settings[client] ?? {});
    const text = exclusionOf(client, cache.report[client], bounds);
    return text === undefined ? [] : note(text, `Run \`${installCommand(client, bounds)}\`.`);
  });
}

/**
 * Removes the profile's settings from the client's file, and then runs a setup or an undo, so that
 * it does not record those settings as the user's own. The lock keeps the background upkeep from
 * writing them again meanwhile.
 */
async function afterRemovingProfile(
  client: CodingAgent,
  context: DeviceContext,
  work: () => Promise<void>,
): Promise<void> {
  const { state, environment } = context;
  const { file } = filesOf(client, environment);
  const run = async (): Promise<void> => {
    if (isProfileAgent(client)) await writeSection({ ...context, client, file }, []);
    await work();
  };
  // Without a state directory, nothing runs in the background.
  await (existsSync(state.path) ? state.profileLocked(run) : run());
}

/** Runs an undo as `afterRemovingProfile` does, and removes what only that client needed. */
export function undoWithProfile(
  client: CodingAgent,
  context: DeviceContext,
  undo: () => Promise<void>,
): Promise<void> {
  const { state } = context;
  return afterRemovingProfile(client, context, async () => {
    await undo();
    const cache = attempt(() => readCache(state, state.requireIdentity().id));
    await (await Delivery.open(context)).prepareSandboxes(cache?.settings ?? {});
  });
}

/** Runs a setup as `afterRemovingProfile` does, and writes the profile back even if it fails. */
export function whileProfileIsRemoved(
  client: CodingAgent,
  context: DeviceContext,
  work: () => Promise<void>,
): Promise<void> {
  const { state } = context;
  return afterRemovingProfile(client, context, async () => {
    try {
      await work();
    } finally {
      const cache = readCache(state, state.requireIdentity().id);
      if (cache !== undefined)
        await (await Delivery.open(context)).write(cache.settings, cache.models);
    }
  });
}

/** Fetches the profile for a client that was just set up, so that its first start has it. */
export async function refreshAfterSetup(
  device: Device,
  state: StateDirectory,
  console: Console,
  host: Host,
): Promise<void> {
  if (!state.contact(device.identity).hasProfile) {
    // A team's first list of models can be newer than the device's last report.
    const own = await fetchBudgets(device).catch(() => undefined);
    if (!lacksModelLists(device, state, own?.limits?.modelLists)) return;
  }
  await refreshProfile(device, { state, environment: console.environment, host }).catch((error) =>
    console.err(`halod: warning: cannot refresh the profile: ${printable(error.message)}\n`),
  );
  const version = readCache(state, device.identity.id)?.report.version;
  if (version === undefined) return;
  const text = `Your organization’s profile ${version} applies. \`halod profile\` shows it.`;
  console.out(`${printable(text)}\n`);
}
