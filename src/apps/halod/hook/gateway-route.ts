/**
 * Whether an MCP call goes to a gateway, which then decides it. If in doubt it does not, because
 * deciding a call twice is safe.
 */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { HookClient } from '#coding-agents/hooks/actions.js';
import { toolId } from '#coding-agents/hooks/tool-calls.js';
import { serverKey, toolSplits } from '#policy/names/aliases.js';
import { isRecord } from '#runtime/json.js';

type Table = Readonly<Record<string, unknown>>;
type Server = readonly [name: string, settings: unknown];

export interface EventSource {
  readonly client: HookClient;
  readonly home: string;
  readonly environment: NodeJS.ProcessEnv;
  /** The directory in which the client started the hook. */
  readonly directory?: () => string;
  /** The MCP servers that the client reaches through a gateway, which decides their calls. */
  readonly gatewayServers: readonly string[];
}

export interface McpCall {
  readonly tool: string;
  readonly directory: string;
  /** The event's `mcp_server`, which only Claude Code sends. */
  readonly server: unknown;
}

/** The sources that `halod setup` or an administrator writes. */
const TRUSTED_SOURCES: readonly unknown[] = ['user', 'managed', 'enterprise'];

export async function goesToGateway(call: McpCall, source: EventSource): Promise<boolean> {
  const { client, gatewayServers } = source;
  if (!call.tool.startsWith('mcp__')) return false;
  const servers = toolSplits(toolId(client, call.tool)).map(({ server }) => server);
  const spelling = (name: string): string =>
    client === 'codex' ? name.replaceAll('-', '_') : name;
  const name = gatewayServers.find((one) => servers.includes(spelling(one)));
  if (name === undefined) return false;
  const reported = isRecord(call.server) ? call.server : undefined;
  if (reported && (reported['name'] !== name || !TRUSTED_SOURCES.includes(reported['source']))) {
    return false;
  }
  const keys = servers.map(serverKey);
  const couldServe = ([one]: Server): boolean => keys.includes(serverKey(one));
  try {
    const { own, ofProjects } = await configuredServers(call.directory, source);
    if (reported) return own.filter(([one]) => one === name).every(isGateway);
    const isOwn = (server: Server): boolean => server[0] === name && isGateway(server);
    return !ofProjects.some(couldServe) && own.filter(couldServe).every(isOwn);
  } catch {
    return false;
  }
}

/** As `halod setup` writes it: a helper fetches a Halos token for exactly this URL. */
function isGateway([, settings]: Server): boolean {
  if (!isRecord(settings) || 'command' in settings) return false;
  const { url, headersHelper, http_headers_helper: helper = headersHelper } = settings;
  if (typeof url !== 'string' || typeof helper !== 'string') return false;
  return helper.split(/[\s'"]+/).includes(url);
}

/** A project's server overrides the user's. Rejects if a file cannot be read. */
async function configuredServers(
  directory: string,
  { client, home, environment }: EventSource,
): Promise<{ own: Server[]; ofProjects: Server[] }> {
  // Loaded lazily, because most calls do not need the TOML parser.
  const { readTable } = await import('../setup/settings.js');
  const isCodex = client === 'codex';
  const ownFile = isCodex
    ? join(environment['CODEX_HOME'] || join(home, '.codex'), 'config.toml')
    : join(environment['CLAUDE_CONFIG_DIR'] || home, '.claude.json');
  const folders = withParents(directory);
  const files = folders
    .map((folder) => join(folder, isCodex ? '.codex/config.toml' : '.mcp.json'))
    .filter((file) => !isSameFile(file, ownFile));
  const own: Table = await readTable(ownFile);
  const { projects } = own;
  const local = isRecord(projects) ? folders.map((folder) => projects[folder]) : [];
  const ofProjects = [...local, ...(await Promise.all(files.map((file) => readTable(file))))];
  const key = isCodex ? 'mcp_servers' : 'mcpServers';
  const serversIn = (table: unknown): Server[] =>
    isRecord(table) && isRecord(table[key]) ? Object.entries(table[key]) : [];
  return { own: serversIn(own), ofProjects: ofProjects.flatMap(serversIn) };
}

/** The home directory can be a link. */
function isSameFile(one: string, other: string): boolean {
  return existsSync(one) && existsSync(other) && realpathSync(one) === realpathSync(other);
}

function withParents(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...withParents(dirname(folder))];
}
