/** Runs the `halod` commands in a client's settings, as the client would. */
import { decodeNotice } from '#coding-agents/codex/token-notice.js';
import { type Finding, problem } from '#coding-agents/finding.js';
import { halodHooks } from '#coding-agents/settings/hook-settings.js';
import { isTable, type Table, valueAt } from '#coding-agents/settings/table.js';
import type { Device } from '../device.js';
import { runCommand } from '../run-command.js';
import { CLIENTS, type ClientName, type Target } from '../setup/clients.js';

export interface InstalledCommand {
  readonly title: string;
  readonly command: string | readonly string[];
  readonly isHook?: boolean;
  /** The gateway that must accept the command's output. */
  readonly gatewayUrl?: string | undefined;
}

export interface Trial {
  readonly environment: Target['environment'];
  /** Undefined unless the server accepts the device. Commands are then only started. */
  readonly device: Device | undefined;
  /** How to restore these settings. */
  readonly fix: string;
}

/** Other tools' commands are left out, so that they are never run. */
export function commandsIn(name: ClientName, table: Table): InstalledCommand[] {
  const provider = (...path: string[]) => valueAt(table, ['model_providers', 'halos', ...path]);
  const codexHelper = [provider('auth', 'command'), provider('auth', 'args')].flat().map(String);
  const url = provider('base_url') ?? valueAt(table, ['env', 'ANTHROPIC_BASE_URL']);
  const servers = table[CLIENTS[name].mcpKey];
  const helperKey = name === 'codex' ? 'http_headers_helper' : 'headersHelper';
  const helpers = [
    {
      title: 'The key helper',
      command: name === 'codex' ? codexHelper : String(table['apiKeyHelper']),
      gatewayUrl: typeof url === 'string' ? url.replace(/\/v1$/, '') : undefined,
    },
    ...Object.keys(isTable(servers) ? servers : {}).map((server) => ({
      title: `The helper of the MCP server ${server}`,
      command: String(valueAt(servers as Table, [server, helperKey])),
    })),
  ];
  return [
    ...helpers.filter(({ command }) => /halod.* token --/.test([command].flat().join(' '))),
    ...halodHooks(table).map(({ command }) => ({ title: 'The hook', command, isHook: true })),
  ];
}

/** A hook gets `--help`, because a real call would be recorded as the agent's. */
export async function tryCommand(
  { title, command, isHook, gatewayUrl }: InstalledCommand,
  { environment, device, fix }: Trial,
): Promise<Finding[]> {
  const isOnlyStarted = isHook || device === undefined;
  const help = typeof command === 'string' ? `${command} --help` : [...command, '--help'];
  const { out, failure, isMissing } = await runCommand(isOnlyStarted ? help : command, environment);
  if (isMissing) return [problem(`${title} cannot start, as a program has moved: ${failure}`, fix)];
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
