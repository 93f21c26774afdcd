import { hostname } from 'node:os';
import { type Console, printable } from '../../command-line/console.js';
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../../command-line/exit-codes.js';
import type { OptionSpec } from '../../command-line/option-table.js';
import { parseChoice, parseDurationMs } from '../../command-line/option-values.js';
import { Daemon } from './daemon.js';
import { caOf, deviceOf, type Given, SHARED, stateOf } from './device-options.js';
import { enroll, readable, readToken } from './enroll.js';
import { HOOK_OPTIONS, hookCommand } from './hook/command.js';
import type { Host } from './host.js';
import { refreshPosture } from './refresh-posture.js';
import { CallError, ServerClient, serverUrl } from './server-client.js';
import { CLIENTS, type ClientName } from './setup/clients.js';
import { enrollIfLocal } from './setup/local-enrollment.js';
import { printSettings, setUp, undo } from './setup/setup.js';
import { LockedError } from './state.js';
import { readStatus, statusText } from './status.js';
import { isBackingOff, isUpkeepDue, startUpkeep } from './upkeep.js';

/** The device was revoked, so restarting the daemon is pointless. */
export const EXIT_REVOKED = 3;

/** The minimum stays within the server's six reports a minute. */
const INTERVAL_BOUNDS = { minMs: 15_000, maxMs: 24 * 3_600_000 };

/** `run` returns the exit code. */
export interface DaemonCommand {
  readonly name: string;
  readonly description: string;
  readonly options: ReadonlyArray<OptionSpec<string>>;
  readonly run: (given: Given, console: Console, host: Host, words: string[]) => Promise<number>;
}

/** In help order. */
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
    description: 'Connect claude-code or codex to the gateway, and verify the connection',
    options: [
      { name: 'print', help: 'Print the settings for central management instead' },
      { name: 'undo', help: 'Restore the settings that setup replaced' },
      { name: 'gateway', value: 'NAME', help: 'The gateway to use, if there are several' },
      { name: 'dir', value: 'DIR', help: 'Enroll with the `halo up` there (default: ./halos)' },
      { name: 'user', value: 'USER', help: 'Enroll for this user (default: its administrator)' },
      ...SHARED,
    ],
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
    name: 'status',
    description: 'Show the identity, last contact, posture and hints',
    options: [{ name: 'json', help: 'Print JSON output, including the facts' }, ...SHARED],
    run: statusCommand,
  },
  {
    name: 'token',
    description: 'Print the device credential, or a new agent token',
    options: [
      { name: 'agent', value: 'NAME', help: 'Print a token for this agent' },
      { name: 'audience', value: 'AUDIENCE', help: 'Token audience; repeatable', repeats: true },
      { name: 'header', help: 'Print a JSON object with the Authorization header, for MCP' },
      { name: 'scope', value: 'SCOPES', help: 'Space-separated scopes (default: all allowed)' },
      ...SHARED,
    ],
    run: tokenCommand,
  },
  {
    name: 'hook <client>',
    description: 'Check the tool call on standard input, as the hook of claude-code or codex',
    options: HOOK_OPTIONS,
    run: hookCommand,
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
    // The device is enrolled even if its first report fails.
    await new Daemon(device, state, console, host).runOnce();
  });
  return EXIT_DONE;
}

async function setupCommand(given: Given, console: Console, host: Host, [word = '']: string[]) {
  const name = parseChoice('the client', word, Object.keys(CLIENTS) as ClientName[]);
  if (given.on('print') && given.on('undo')) throw new UsageError('specify --print or --undo');
  const state = stateOf(given, host);
  const setup = { name, state, console, host, gateway: given.text('gateway') };
  if (given.on('undo')) await undo(setup);
  else {
    await enrollIfLocal({ directory: given.text('dir'), user: given.text('user') }, setup);
    await (given.on('print') ? printSettings : setUp)(setup, await deviceOf(given, console, host));
  }
  return EXIT_DONE;
}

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
  const status = await readStatus(await deviceOf(given, console, host), stateOf(given, host), host);
  console.out(given.on('json') ? `${JSON.stringify(status)}\n` : statusText(status));
  return status.state === 'revoked' ? EXIT_REVOKED : EXIT_DONE;
}

async function tokenCommand(given: Given, console: Console, host: Host): Promise<number> {
  const agent = given.text('agent');
  const scope = given.text('scope');
  const audiences = given.text('audience')?.split('\n');
  if (agent === undefined && (audiences ?? scope) !== undefined) {
    throw new UsageError('--audience and --scope require --agent');
  }
  const device = await deviceOf(given, console, host);
  const state = stateOf(given, host);
  if (state.contact(device.identity).isRevoked) {
    throw new CallError('The device was revoked.', 403, 'device_revoked');
  }
  const token = await (agent === undefined
    ? device.usableCredential()
    : device.agentToken({ agent, audiences, scope }));
  // An agent token proves that the server is reachable again.
  const mayReport =
    agent !== undefined || !isBackingOff(state.contact(device.identity), host.clock.wallMs());
  if (mayReport) await refreshPosture(device, state, host);
  startUpkeep(device, state, host);
  const header = JSON.stringify({ Authorization: `Bearer ${token}` });
  console.out(`${given.on('header') ? header : token}\n`);
  return EXIT_DONE;
}
