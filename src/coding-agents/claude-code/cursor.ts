/**
 * Translates Cursor's hook events into those of Claude Code, so that the same rules apply. Cursor
 * runs the hooks in Claude Code's settings, but sends them events in its own format.
 */
import { isAbsolute, resolve } from 'node:path';
import { isRecord, parseObject } from '#runtime/json.js';

type Event = Readonly<Record<string, unknown>>;

const TOOL_NAMES = new Map([
  ['Shell', 'Bash'],
  ['StrReplace', 'Edit'],
  ['TabWrite', 'Write'],
]);
const FILE_TOOLS: readonly unknown[] = ['Read', 'Write', 'Edit'];
const MCP_PREFIX = 'MCP:';

export function isCursorEvent(event: Event): boolean {
  return 'cursor_version' in event || 'workspace_roots' in event;
}

/** Returns the event that Claude Code would send for the same call, and the project's directory. */
export function translateCursorEvent(event: Event, home: string): Event {
  const sent = event['tool_input'];
  const parsed = typeof sent === 'string' ? parseObject(sent) : sent;
  const input = isRecord(parsed) ? parsed : { input: sent };
  const roots: unknown[] = Array.isArray(event['workspace_roots']) ? event['workspace_roots'] : [];
  const root = firstText(...roots) ?? home;
  const directory = firstText(input['working_directory'], input['cwd'], event['cwd']) ?? '.';
  return {
    ...toolOf(event, input),
    session_id: firstText(event['session_id'], event['conversation_id']),
    // A root that is not absolute stays as it is, and is rejected later.
    cwd: isAbsolute(root) ? resolve(root, directory) : root,
    project: root,
  };
}

function toolOf(event: Event, input: Event): Event {
  const name = firstText(event['tool_name']) ?? '';
  const path = firstText(input['file_path'], input['path']);
  if (name === 'Delete' && path !== undefined) {
    const command = `rm -- '${path.replaceAll("'", "'\\''")}'`;
    return { tool_name: 'Bash', tool_input: { command } };
  }
  if (name.startsWith(MCP_PREFIX)) {
    const server = firstText(event['mcp_server_name']) ?? 'cursor';
    return { tool_name: `mcp__${server}__${name.slice(MCP_PREFIX.length)}`, tool_input: input };
  }
  const tool = TOOL_NAMES.get(name) ?? name;
  // Cursor runs PowerShell under the same name.
  if (name === 'Shell') return { tool_name: tool, tool_input: { ...input, isAnyShell: true } };
  const translated = FILE_TOOLS.includes(tool) ? { ...input, file_path: path } : input;
  return { tool_name: tool, tool_input: translated };
}

function firstText(...values: unknown[]): string | undefined {
  return values.find((value): value is string => typeof value === 'string' && value !== '');
}
