/**
 * Parses the options of `halod hook`, which a coding agent runs before each tool call, and starts
 * the hook in `hook.ts`.
 */

import { CODING_AGENTS } from '#coding-agents/names.js';
import { parseChoice, parseDurationMs } from '#command-line/options/option-values.js';
import type { Console } from '#command-line/program/console.js';
import { EXIT_DONE } from '#command-line/program/exit-codes.js';
import { withAsciiOutput } from '../ascii-output.js';
import { deviceOf, type Given, SHARED, stateOf, WORKLOAD_OPTIONS } from '../device-options.js';
import type { Host } from '../host.js';
import { JobFolder } from '../job/folder.js';
import type { HookCaller } from './hook-caller.js';

/**
 * The bounds of `--wait`. The maximum leaves time for the hook's server calls within the clients'
 * ten-minute hook timeout.
 */
const WAIT_BOUNDS = { minMs: 0, maxMs: 8 * 60_000 };

const COMMON_OPTIONS = [
  { name: 'wait', value: 'DURATION', help: 'Time to wait for an approver (default: 5m)' },
  {
    name: 'gateway-mcp',
    value: 'NAMES',
    help: 'Comma-separated MCP servers that a gateway decides',
  },
  ...SHARED,
];

export const HOOK_OPTIONS = [...COMMON_OPTIONS, ...WORKLOAD_OPTIONS];

export function waitMsOf(given: Given): number {
  return parseDurationMs(given.origin('wait'), given.text('wait') ?? '5m', WAIT_BOUNDS);
}

/**
 * Whether `--workload` is given. `HALO_WORKLOAD` is ignored, so that no variable changes the
 * identity of a device's hook.
 */
function isJobHook(given: Given): boolean {
  return given.text('workload') !== undefined && given.origin('workload') === '--workload';
}

async function callerOf(given: Given, console: Console, host: Host): Promise<HookCaller> {
  const workload =
    isJobHook(given) && (await (await import('../workload.js')).workloadOf(given, console, host));
  if (!workload) return deviceOf(given, console, host);
  const { JobClient } = await import('./job-client.js');
  return new JobClient(workload, host);
}

export async function hookCommand(
  given: Given,
  console: Console,
  host: Host,
  [word = '']: string[],
): Promise<number> {
  const options = {
    client: parseChoice('the client', word, CODING_AGENTS),
    waitMs: waitMsOf(given),
    gatewayServers: given.text('gateway-mcp')?.split(',') ?? [],
    state: stateOf(given, host),
    caller: () => callerOf(given, console, host),
    job: isJobHook(given) ? { folder: JobFolder.of(given, console.environment, host) } : undefined,
  };
  // Loaded lazily, so that the daemon does not keep the shell parser in memory.
  const { runHook } = await import('./hook.js');
  return runHook(options, withAsciiOutput(console, host.platform), host);
}

/** The options of `halod hook-probe`, which identify the caller as those of the hook do. */
export const PROBE_OPTIONS = [...SHARED, ...WORKLOAD_OPTIONS];

export async function probeCommand(
  given: Given,
  console: Console,
  host: Host,
  [word = '']: string[],
): Promise<number> {
  const client = parseChoice('the client', word, CODING_AGENTS);
  const { runProbe } = await import('./probe.js');
  await runProbe(client, await callerOf(given, console, host), stateOf(given, host), host);
  return EXIT_DONE;
}

/**
 * Reads `hook CLIENT --name value …`, as setup writes it, without the time that a full parser takes
 * to load. Undefined for any other command line, or if the environment sets an option.
 */
export function plainHookOptions(
  [command, client = '-', ...rest]: readonly string[],
  environment: Console['environment'],
): Given | undefined {
  if (command !== 'hook' || client.startsWith('-')) return undefined;
  const flags = new Map<string, string>();
  for (let at = 0; at < rest.length; at += 2) {
    const option = HOOK_OPTIONS.find(({ name }) => rest[at] === `--${name}`);
    const value = rest[at + 1];
    if (option === undefined || value === undefined || flags.has(option.name)) return undefined;
    flags.set(option.name, value);
  }
  const isSet = ({ name }: { name: string }): boolean =>
    !flags.has(name) && !!environment[`HALO_${name.toUpperCase().replaceAll('-', '_')}`];
  // Administrators often have HALO_URL set, which must not slow down their device's hook.
  if ((flags.has('workload') ? HOOK_OPTIONS : COMMON_OPTIONS).some(isSet)) return undefined;
  return { text: (name) => flags.get(name), origin: (name) => `--${name}`, on: () => false };
}
