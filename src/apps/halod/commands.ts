/**
 * The table of `halod` commands, and the implementation of `enroll`, `service`, `run`, `status` and
 * `token`. `program.ts` builds the command line from the table.
 *
 * Facts are the properties that a device reports, such as its OS version. Its posture is the
 * server's verdict on them. Upkeep is one round of the daemon's work (report, rotate the
 * credential, update settings), which other commands start in the background if it is due.
 */

import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { encodeNotice } from '#coding-agents/codex/token-notice.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import type { OptionSpec } from '#command-line/options/option-table.js';
import { parseChoice, parseDurationMs } from '#command-line/options/option-values.js';
import { type Console, printable } from '#command-line/program/console.js';
import { EXIT_DONE, EXIT_FAILED, UsageError } from '#command-line/program/exit-codes.js';
import { DAY_MS } from '#runtime/time/units.js';
import { agentToken, type TokenRequest } from './agent-token.js';
import { BUDGET_OPTIONS, budgetCommand } from './budget.js';
import { CONNECT_OPTIONS, connectCommand } from './connect.js';
import { refreshCoverage } from './coverage/report.js';
import { Daemon } from './daemon.js';
import type { Device } from './device.js';
import {
  caOf,
  deviceOf,
  type Given,
  JOB_DIR_OPTION,
  SHARED,
  stateOf,
  WORKLOAD_OPTIONS,
} from './device-options.js';
import { enroll, readable, readToken } from './enroll.js';
import { HOOK_OPTIONS, hookCommand, PROBE_OPTIONS, probeCommand } from './hook/command.js';
import { cleanUpAfter } from './hook/withdrawal.js';
import type { Host } from './host.js';
import { workloadToken } from './job/workload-token.js';
import { profileCommand } from './profile/command.js';
import { printManagedOutput } from './profile/managed-output.js';
import { PROMPT_OPTIONS, promptCommand } from './prompt/prompt.js';
import { refreshPosture } from './refresh-posture.js';
import { CallError, ServerClient, serverUrl } from './server-client.js';
import { installService, uninstallService } from './service.js';
import { SETUP_OPTIONS, setupCommand } from './setup/command.js';
import type { DeviceContext } from './setup/installations.js';
import { prepareUsageReporting } from './setup/usage/headers.js';
import { LockedError } from './state.js';
import { hasProblems, readStatus, statusText } from './status/status.js';
import { UPDATE_OPTIONS, updateCommand } from './update/command.js';
import { pathAdvice } from './update/installation.js';
import { isBackingOff, isUpkeepDue, startUpkeep } from './upkeep.js';
import { workloadOf } from './workload.js';

const ANY_CLIENT = `${CODING_AGENTS.slice(0, -1).join(', ')} or ${CODING_AGENTS.at(-1)}`;

/**
 * The exit code for a revoked device, which tells a service manager that a restart is pointless.
 */
export const EXIT_REVOKED = 3;

/** The bounds of `--interval`. The minimum stays within the server's six reports a minute. */
const INTERVAL_BOUNDS = { minMs: 15_000, maxMs: DAY_MS };

/** One command of `halod`. `run` returns the exit code. */
export interface DaemonCommand {
  readonly name: string;
  readonly description: string;
  readonly options: ReadonlyArray<OptionSpec<string>>;
  /** What a terminal shows while the first output is slow to come. */
  readonly step?: string;
  readonly run: (given: Given, console: Console, host: Host, words: string[]) => Promise<number>;
}

/** The commands, in the order in which the help lists them. */
export const COMMANDS: readonly DaemonCommand[] = [
  {
    name: 'enroll',
    description: 'Enroll this device with a token from standard input or a file',
    options: [
      { name: 'url', value: 'URL', help: 'Halos server; HTTPS except on loopback (required)' },
      { name: 'token-file', value: 'FILE', help: 'Read the enrollment token from this file' },
      { name: 'name', value: 'NAME', help: 'Device name (default: the host name)' },
      { name: 'force', help: 'Replace the identity that is already enrolled here' },
      ...SHARED,
    ],
    run: enrollCommand,
  },
  {
    name: 'setup <client>',
    description: `Connect ${ANY_CLIENT} to Halos, and verify the connection`,
    options: SETUP_OPTIONS,
    step: 'Setting up',
    run: setupCommand,
  },
  {
    name: 'run',
    description: 'Report facts regularly, and rotate the credential weekly',
    options: [
      { name: 'once', help: 'Report once, rotate if due, and exit' },
      { name: 'if-due', help: 'Like --once, but do nothing if neither is due or halod is running' },
      { name: 'interval', value: 'DURATION', help: 'Time between reports (default: 5m)' },
      ...SHARED,
    ],
    run: runCommand,
  },
  {
    name: 'service <action>',
    description: 'install or uninstall a launchd or systemd user service for `halod run`',
    options: SHARED,
    step: 'Waiting for the service manager',
    run: serviceCommand,
  },
  {
    name: 'status',
    description: 'Show the identity and posture, and diagnose the setup of each client',
    options: [{ name: 'json', help: 'Print JSON output, including the facts' }, ...SHARED],
    step: 'Checking this device',
    run: statusCommand,
  },
  {
    name: 'update',
    description: 'Replace this program with the server’s version, and keep the previous one',
    options: UPDATE_OPTIONS,
    step: 'Updating',
    run: updateCommand,
  },
  {
    name: 'profile',
    description: 'Fetch, apply and show the settings that your organization gives to coding agents',
    options: SHARED,
    step: 'Fetching the settings',
    run: profileCommand,
  },
  {
    name: 'budget [action] [amount]',
    description: 'list your budgets, request an amount more, or set your cap per prompt',
    options: BUDGET_OPTIONS,
    step: 'Waiting for the server',
    run: budgetCommand,
  },
  {
    name: 'connect [server]',
    description: 'Open the page that connects your account at an MCP server, or list the servers',
    options: CONNECT_OPTIONS,
    run: connectCommand,
  },
  {
    name: 'token',
    description: 'Print the device credential, or a new token for an agent or a workload',
    options: [
      { name: 'agent', value: 'NAME', help: 'Print a token for this agent' },
      { name: 'audience', value: 'AUDIENCE', help: 'Token audience; repeatable', repeats: true },
      { name: 'header', help: 'Print a JSON object with the Authorization header, for MCP' },
      { name: 'usage', help: 'Print JSON headers with a token that can only report seat usage' },
      { name: 'explain', help: 'On failure, print a notice that the gateway shows to the user' },
      { name: 'scope', value: 'SCOPES', help: 'Space-separated scopes (default: all allowed)' },
      ...WORKLOAD_OPTIONS,
      {
        name: 'guard-of',
        value: 'CLIENT',
        help: 'With --workload: let the gateway hide secrets if this client’s hook is on',
      },
      ...SHARED,
    ],
    run: tokenCommand,
  },
  {
    name: 'hook <client>',
    description: 'Check the tool call on standard input, as the hook of a coding agent',
    options: HOOK_OPTIONS,
    run: hookCommand,
  },
  {
    name: 'finish',
    description: 'Summarize a CI job, and fail if Halos blocked its agent or the hook did not run',
    options: [JOB_DIR_OPTION],
    run: async (given, console, host) =>
      (await import('./job/finish.js')).finishCommand(given, console, host),
  },
  {
    name: 'policy-helper',
    description:
      'Print the managed settings with the cached profile, as Claude Code’s policyHelper',
    options: SHARED,
    run: async (given, console, host) =>
      printManagedOutput(() => stateOf(given, host), console, host),
  },
  {
    name: 'hook-cleanup <ref> <pid>',
    description: 'Withdraw the approval request of a hook that is killed; the hook starts this',
    options: SHARED,
    run: async (given, console, host, [ref = '', pid]) => {
      const device = () => deviceOf(given, console, host);
      await cleanUpAfter({ ref, pid: Number(pid) }, device, stateOf(given, host), host);
      return EXIT_DONE;
    },
  },
  {
    name: 'hook-probe <client>',
    description: 'Detect when a server that has timed out responds again; the hook starts this',
    options: PROBE_OPTIONS,
    run: probeCommand,
  },
  {
    name: 'prompt <client>',
    description: 'Show budget warnings and other notices, as the prompt hook of a coding agent',
    options: PROMPT_OPTIONS,
    run: promptCommand,
  },
];

async function enrollCommand(given: Given, console: Console, host: Host): Promise<number> {
  const urlText = given.text('url');
  if (urlText === undefined) throw new UsageError('--url is required');
  const url = serverUrl(given.origin('url'), urlText);
  const ca = await caOf(given);
  const client = new ServerClient({ url, ca, environment: console.environment }, host);
  // Ignores HALO_TOKEN_FILE, which is often set and names the admin token of `halo`.
  const isTokenFileOption = given.origin('token-file') === '--token-file';
  const token = await readToken(
    isTokenFileOption ? given.text('token-file') : undefined,
    console,
    host,
  );
  const name = given.text('name') ?? hostname();
  const state = stateOf(given, host);
  await state.locked(async () => {
    const enrollment = { url, ca, token, name, isForced: given.on('force') };
    const previous = readable(state);
    const device = await enroll(enrollment, client, state, host);
    const { id, user } = device.identity;
    console.out(`${printable(`Enrolled as ${id} for ${user}.`)}\n`);
    if (enrollment.isForced && previous !== undefined && previous.id !== id) {
      const why = 'until then, it counts as silent in its user’s posture';
      console.err(`halod: revoke the previous device, ${printable(previous.id)}: ${why}\n`);
    }
    const advice = pathAdvice(console.environment, host);
    if (advice !== undefined) console.err(`halod: ${advice}\n`);
    // The device is enrolled even if its first report fails.
    await new Daemon(device, state, console, host).runOnce();
  });
  return EXIT_DONE;
}

async function serviceCommand(given: Given, console: Console, host: Host, [word = '']: string[]) {
  const state = stateOf(given, host);
  if (parseChoice('the action', word, ['install', 'uninstall']) === 'uninstall') {
    await uninstallService(state, console, host);
    return EXIT_DONE;
  }
  const { caFile } = await deviceOf(given, console, host);
  const options = caFile === undefined ? [] : ['--ca-file', resolve(caFile)];
  await installService(state, options, console, host);
  return EXIT_DONE;
}

/** Runs `halod run`: the daemon until a signal stops it, or a single round with `--once`. */
async function runCommand(given: Given, console: Console, host: Host): Promise<number> {
  const interval = given.text('interval') ?? '5m';
  const intervalMs = parseDurationMs(given.origin('interval'), interval, INTERVAL_BOUNDS);
  const state = stateOf(given, host);
  state.requireIdentity();
  if (given.on('if-due')) return runIfDue(given, console, host);
  const stop = given.on('once') ? undefined : host.stopSignal();
  return state.locked(async () => {
    // Read under the lock: the previous holder may have just rotated.
    const device = await deviceOf(given, console, host, stop);
    const daemon = new Daemon(device, state, console, host, stop);
    if (stop === undefined) return (await daemon.runOnce()).isFailed ? EXIT_FAILED : EXIT_DONE;
    await daemon.run(intervalMs, stop);
    return EXIT_DONE;
  });
}

/** Runs one round of upkeep if one is due, and no other process holds the lock. */
async function runIfDue(given: Given, console: Console, host: Host): Promise<number> {
  const state = stateOf(given, host);
  const run = async (): Promise<number> => {
    const device = await deviceOf(given, console, host);
    if (!isUpkeepDue(device, state, host)) return EXIT_DONE;
    const { isFailed } = await new Daemon(device, state, console, host).runOnce();
    return isFailed ? EXIT_FAILED : EXIT_DONE;
  };
  return state.locked(run, 0).catch((error: unknown) => {
    if (error instanceof LockedError) return EXIT_DONE;
    throw error;
  });
}

async function statusCommand(given: Given, console: Console, host: Host): Promise<number> {
  const device = await deviceOf(given, console, host);
  const status = await readStatus(device, stateOf(given, host), console, host);
  console.out(given.on('json') ? `${JSON.stringify(status)}\n` : statusText(status));
  if (status.state === 'revoked') return EXIT_REVOKED;
  return hasProblems(status) ? EXIT_FAILED : EXIT_DONE;
}

/**
 * Runs `halod token`. With `--explain`, a failure is printed as a notice in place of the token. The
 * agent sends that to the gateway, which shows its text to the user.
 */
async function tokenCommand(given: Given, console: Console, host: Host): Promise<number> {
  if (given.on('usage')) {
    const context = { state: stateOf(given, host), environment: console.environment, host };
    const headers = await prepareUsageReporting(await deviceOf(given, console, host), context);
    console.out(`${JSON.stringify(headers)}\n`);
    return EXIT_DONE;
  }
  const token = await tokenOf(given, console, host).catch((error: Error) => {
    if (!given.on('explain')) throw error;
    const source = error.message.startsWith('Halos ') ? '' : 'Halos cannot issue a token: ';
    return encodeNotice({ text: source + error.message, atMs: host.clock.wallMs() });
  });
  const header = JSON.stringify({ Authorization: `Bearer ${token}` });
  console.out(`${given.on('header') ? header : token}\n`);
  return EXIT_DONE;
}

/**
 * Returns the token that the options select: for a workload (a CI job or a pod), for an agent on
 * this device, or else the device credential.
 */
async function tokenOf(given: Given, console: Console, host: Host): Promise<string> {
  const agent = given.text('agent');
  const scope = given.text('scope');
  const audiences = given.text('audience')?.split('\n');
  const workload = await workloadOf(given, console, host);
  if (workload !== undefined && agent !== undefined) {
    throw new UsageError('specify --agent or --workload: workloads.yaml names a workload’s agent');
  }
  if ((agent ?? workload) === undefined && (audiences ?? scope) !== undefined) {
    throw new UsageError('--audience and --scope require --agent or --workload');
  }
  const request = agent === undefined ? undefined : { agent, audiences, scope };
  const context = { state: stateOf(given, host), environment: console.environment, host };
  const guardOf = given.text('guard-of');
  if (workload !== undefined) {
    const client =
      guardOf === undefined ? undefined : parseChoice('--guard-of', guardOf, CODING_AGENTS);
    return workloadToken({ audiences: audiences ?? [], scope, client }, workload, context);
  }
  if (guardOf !== undefined) throw new UsageError('--guard-of requires --workload');
  return deviceToken(await deviceOf(given, console, host), request, context);
}

/**
 * Returns an agent token, or without `request` the device credential. It also sends any report that
 * is due, and starts the background upkeep.
 */
async function deviceToken(
  device: Device,
  request: TokenRequest | undefined,
  context: DeviceContext,
): Promise<string> {
  const { state, host } = context;
  const contact = state.contact(device.identity);
  if (contact.isRevoked) throw new CallError('The device was revoked.', 403, 'device_revoked');
  const { token, isSaved } = request
    ? await agentToken(request, device, context)
    : { token: await device.usableCredential(), isSaved: false };
  // A new agent token proves that the server is reachable again.
  if (request ? !isSaved : !isBackingOff(contact, host.clock.wallMs())) {
    if (await refreshPosture(device, state, host)) await refreshCoverage(device, context);
  }
  startUpkeep(device, state, host);
  return token;
}
