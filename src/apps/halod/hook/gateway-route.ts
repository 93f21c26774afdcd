/**
 * Determines whether an MCP tool call goes to a Halos gateway. The gateway then decides the call,
 * and the hook evaluates only the rules about SQL. If in doubt, the call counts as local, because
 * deciding it twice is safe.
 */
import { existsSync, realpathSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { toolId } from '#coding-agents/hooks/tool-calls.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { HookProcess, ReportedServer } from '#coding-agents/parts/hook.js';
import { HOOK_PARTS } from '#coding-agents/registry/hook.js';
import { serverKey, toolSplits } from '#policy/names/aliases.js';
import { isRecord } from '#runtime/json.js';
import type { JobFolder } from '../job/folder.js';

type Server = readonly [name: string, settings: unknown];

/** The hook's process and options, with which an event is interpreted. */
export interface EventSource extends HookProcess {
  readonly client: CodingAgent;
  /** The MCP servers that the client reaches through a gateway, which decides their calls. */
  readonly gatewayServers: readonly string[];
  /** The state directory, which the policy protects wherever it is. */
  readonly state?: { readonly path: string };
  /** Set in a CI job or a pod. */
  readonly job?: { readonly folder: JobFolder | undefined } | undefined;
}

export interface McpCall {
  readonly tool: string;
  readonly directory: string;
  readonly server: ReportedServer | undefined;
}

/** Whether the tool's server is a gateway's, and no other configured server could have its name. */
export async function goesToGateway(call: McpCall, source: EventSource): Promise<boolean> {
  const { client, gatewayServers } = source;
  if (!call.tool.startsWith('mcp__')) return false;
  // A name such as `mcp__a__b__c` is ambiguous: its server can be `a` or `a__b`.
  const servers = toolSplits(toolId(client, call.tool)).map(({ server }) => server);
  const { serverSpelling, files } = HOOK_PARTS[client];
  const name = gatewayServers.find((one) => servers.includes(serverSpelling(one)));
  if (name === undefined) return false;
  // Some agents report which server they call. For the others, every configured server that the
  // tool's name could refer to must be the gateway's.
  const reported = call.server;
  if (reported && (reported.name !== name || !reported.isTrusted)) return false;
  const isGateway = ([, settings]: Server): boolean =>
    fetchesHalosToken(settings, files.mcpHelperKey);
  const keys = servers.map(serverKey);
  const couldServe = ([one]: Server): boolean => keys.includes(serverKey(one));
  try {
    const { userServers, projectServers } = await configuredServers(call.directory, source);
    if (reported) return userServers.filter(([one]) => one === name).every(isGateway);
    const isNamedGateway = (server: Server): boolean => server[0] === name && isGateway(server);
    return !projectServers.some(couldServe) && userServers.filter(couldServe).every(isNamedGateway);
  } catch {
    return false;
  }
}

/**
 * Whether a server's helper fetches a Halos token for exactly its URL, as `halod setup` writes it.
 */
function fetchesHalosToken(settings: unknown, helperKey: string | undefined): boolean {
  if (helperKey === undefined || !isRecord(settings) || 'command' in settings) return false;
  const { url, [helperKey]: helper } = settings;
  if (typeof url !== 'string' || typeof helper !== 'string') return false;
  return helper.split(/[\s'"]+/).includes(url);
}

/**
 * Reads the user's MCP servers, and those of projects, which override the user's. Rejects if a file
 * cannot be read.
 */
async function configuredServers(
  directory: string,
  { client, home, environment }: EventSource,
): Promise<{ userServers: Server[]; projectServers: Server[] }> {
  // Loaded lazily, because most calls do not need the TOML parser.
  const { readTable } = await import('#coding-agents/settings/read-settings.js');
  const hookPart = HOOK_PARTS[client];
  const { mcpKey: key, projectMcpFile } = hookPart.files;
  const userFile = hookPart.files.userFiles(home, environment).mcpFile;
  const folders = withParents(directory);
  const files = folders
    .map((folder) => join(folder, projectMcpFile))
    .filter((file) => !isSameFile(file, userFile));
  const userTable = await readTable(userFile);
  const local = hookPart.localTablesIn?.(userTable, folders) ?? [];
  const projectTables = [...local, ...(await Promise.all(files.map((file) => readTable(file))))];
  const serversIn = (table: unknown): Server[] =>
    isRecord(table) && isRecord(table[key]) ? Object.entries(table[key]) : [];
  return { userServers: serversIn(userTable), projectServers: projectTables.flatMap(serversIn) };
}

/** Compares real paths, because the home directory can be a link. */
function isSameFile(one: string, other: string): boolean {
  return existsSync(one) && existsSync(other) && realpathSync(one) === realpathSync(other);
}

function withParents(folder: string): string[] {
  return dirname(folder) === folder ? [folder] : [folder, ...withParents(dirname(folder))];
}
