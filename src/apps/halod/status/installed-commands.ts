/**
 * Finds the `halod` commands in a coding agent's settings, such as its key helper and hook, and
 * runs them as the agent would, so that `halod status` can report one that fails.
 */
import { decodeNotice } from '#coding-agents/codex/token-notice.js';
import { type Finding, problem } from '#coding-agents/finding.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { Environment } from '#coding-agents/parts/files.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import { SETUP_PARTS } from '#coding-agents/registry/setup.js';
import { NOT_SET_UP } from '#coding-agents/settings/command-line.js';
import { directHalodHooks, halodHooks } from '#coding-agents/settings/hook-settings.js';
import { isTable, type Table, valueAt } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import type { Host } from '../host.js';
import { type CommandResult, runCommand } from '../run-command.js';
import { hookShells, isUsable } from '../shells.js';

export interface InstalledCommand {
  readonly title: string;
  readonly command: string | readonly string[];
  readonly isHook?: boolean;
  readonly isKeyHelper?: boolean;
  /** The gateway that must accept the command's output. */
  readonly gatewayUrl?: string | undefined;
}

export interface Trial {
  readonly environment: Environment;
  readonly host: Host;
  /** Undefined unless the server accepts the device. Commands are then only started. */
  readonly device: Device | undefined;
  /** How to restore these settings. */
  readonly fix: string;
}

/** Lists the `halod` commands. Other tools' commands are left out, so that they are never run. */
export function commandsIn(name: CodingAgent, table: Table): InstalledCommand[] {
  const { command, baseUrl: url } = DIAGNOSIS_PARTS[name].keyCommandIn(table);
  const { mcpKey, mcpHelperKey = '' } = SETUP_PARTS[name].files;
  const servers = table[mcpKey];
  const helpers = [
    {
      title: 'The key helper',
      command,
      isKeyHelper: true,
      gatewayUrl: typeof url === 'string' ? url.replace(/\/v1$/, '') : undefined,
    },
    { title: 'The usage helper', command: String(table[SETUP_PARTS[name].usage?.helperKey ?? '']) },
    ...Object.keys(isTable(servers) ? servers : {}).map((server) => ({
      title: `The helper of the MCP server ${server}`,
      command: String(valueAt(servers as Table, [server, mcpHelperKey])),
    })),
  ];
  return [
    ...helpers.filter(({ command }) => /halod.* token --/.test([command].flat().join(' '))),
    ...halodHooks(table).map(({ command }) => ({ title: 'The hook', command, isHook: true })),
    ...directHalodHooks(table).map((command) => ({ title: 'The hook', command, isHook: true })),
  ];
}

/** Returns the first failure in a shell that a client may choose. */
async function runAsHook(
  line: string,
  environment: Environment,
  host: Host,
): Promise<CommandResult> {
  const shells = hookShells(environment, host);
  for (const shell of shells) {
    const ran = await shell.run(line);
    if (ran.failure !== undefined && (shells.length === 1 || (await isUsable(shell)))) return ran;
  }
  return { out: '' };
}

/**
 * Runs a command, and tries a key helper's token at the gateway. A hook only gets `--help`, because
 * a real call would be recorded as the agent's.
 */
export async function tryCommand(
  { title, command, isHook, gatewayUrl }: InstalledCommand,
  { environment, host, device, fix }: Trial,
): Promise<Finding[]> {
  if (host.platform === 'win32' && typeof command === 'string' && command.startsWith("'")) {
    return [problem(`${title} has quotes that cmd and PowerShell cannot run.`, fix)];
  }
  const isOnlyStarted = isHook || device === undefined;
  const help = typeof command === 'string' ? `${command} --help` : [...command, '--help'];
  const { out, failure, isMissing } = await (isHook && typeof help === 'string'
    ? runAsHook(help, environment, host)
    : runCommand(isOnlyStarted ? help : command, environment));
  // The shells of Windows have no exit code for a missing program.
  const isUnstarted = host.platform === 'win32' && failure?.startsWith('halod: ') === false;
  if (isUnstarted && !isMissing) return [problem(`${title} cannot start: ${failure}`, fix)];
  if (isMissing) return [problem(`${title} cannot start, as a program has moved: ${failure}`, fix)];
  if (failure?.startsWith(NOT_SET_UP)) {
    return [problem(`${title} cannot start, as halod’s launcher is missing.`, fix)];
  }
  const ask = 'If that cause is not yours to fix, send it to your administrator.';
  const cause = failure?.replace(/^halod: /, '') ?? decodeNotice(out.trim())?.text;
  if (cause !== undefined) return [problem(`${title} fails: ${cause}`, ask)];
  if (isOnlyStarted || gatewayUrl === undefined) return [];
  try {
    await device.client.callGateway(`${gatewayUrl}/v1/models`, { credential: out.trim() });
    return [];
  } catch (error) {
    const text = `A call to the gateway fails: ${(error as Error).message}`;
    return [problem(text, `${ask} If the gateway has moved: ${fix}`)];
  }
}
