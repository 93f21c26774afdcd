/** Maps the tools of Claude Code and Codex to actions. */
import { isAbsolute, join } from 'node:path';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { canonicalHost } from '#policy/request/egress.js';
import { shellCall, unparsedCall } from '../shell/shell.js';
import { ActionList, type HookClient, type LocalCall, summaryOf, UnusableCall } from './actions.js';
import type { AccessFacts } from './facts.js';
import { type Access, Files, type Workspace } from './files.js';

type Mapping = (input: JsonObject, workspace: Workspace) => LocalCall;

const shell: Mapping = (input, workspace) => shellCall(textIn(input, 'command'), workspace);

const TOOLS = new Map<string, Mapping>([
  ['Bash', shell],
  ['PowerShell', (input) => unparsedCall(textIn(input, 'command'))],
  ['Read', file('file:read', 'file_path')],
  ['view_image', file('file:read', 'path')],
  ['Grep', search('glob', { printed: true })],
  ['Glob', search('pattern', { namesOnly: true })],
  ['Write', file('file:write', 'file_path')],
  ['Edit', file('file:write', 'file_path')],
  ['MultiEdit', file('file:write', 'file_path')],
  ['NotebookEdit', file('file:write', 'notebook_path')],
  ['apply_patch', patch],
  ['WebFetch', fetchCall],
]);

/**
 * `mcp__ops__deploy` becomes `ops/deploy`. A built-in tool gets its client's name:
 * `codex/update_plan`.
 */
export function toolId(client: HookClient, tool: string): string {
  const [, server = client, name = tool] = /^mcp__(.+?)__(.+)$/s.exec(tool) ?? [];
  return `${server}/${name}`;
}

/** Throws `UnusableCall` if the input is malformed or beyond a limit. */
export function localCall(
  client: HookClient,
  tool: string,
  input: JsonObject,
  workspace: Workspace,
): LocalCall {
  // Claude Code's Monitor runs a command in the background.
  const mapping = tool === 'Monitor' && 'command' in input ? shell : TOOLS.get(tool);
  if (mapping !== undefined) return mapping(input, workspace);
  const resource = toolId(client, tool);
  // A built-in tool's description is omitted: a repeated call may word it differently, and would no
  // longer match its approval.
  const { description: _, ...bound } = input;
  const all = tool.startsWith('mcp__') ? input : bound;
  return { actions: [{ action: 'tool:call', resource }], arguments: all };
}

function file(action: Access, key: string): Mapping {
  return (input, workspace) => {
    const path = textIn(input, key);
    const actions = accessOf(action, [path], workspace, { printed: action === 'file:read' });
    if (action === 'file:read') return { actions, arguments: { path } };
    const { content } = input;
    const change = typeof content === 'string' ? content : JSON.stringify(sorted(input));
    return { actions, arguments: { path, content: summaryOf(change) } };
  };
}

/** The pattern under `key` selects files, and can lead into another directory. */
function search(key: string, facts: Partial<AccessFacts>): Mapping {
  return (input, workspace) => {
    const path = input['path'] ? textIn(input, 'path') : '.';
    const pattern = input[key] ? textIn(input, key) : '';
    const isRooted = isAbsolute(pattern) || pattern.startsWith('~');
    const matches = isRooted ? pattern : join(path, pattern.startsWith('!') ? '' : pattern);
    const actions = accessOf('file:read', [path, matches], workspace, facts);
    return { actions, arguments: { path, ...(pattern && { pattern }) } };
  };
}

function accessOf(
  action: Access,
  paths: readonly string[],
  workspace: Workspace,
  facts: Partial<AccessFacts>,
): LocalCall['actions'] {
  const actions = new ActionList();
  const files = new Files(workspace, actions);
  for (const value of paths) files.add(action, { value, computed: false }, facts);
  const { all } = actions;
  // `Files` skips devices such as /dev/null, but every call needs at least one action.
  return all.length > 0 ? all : [{ action, resource: '/dev/null', inside: false, computed: false }];
}

function patch(input: JsonObject, workspace: Workspace): LocalCall {
  const text = textIn(input, 'command');
  const actions = new ActionList();
  const paths = new Files(workspace, actions).addPatch(text);
  if (actions.all.length === 0) throw new UnusableCall('the patch names no file');
  return { actions: actions.all, arguments: { paths, content: summaryOf(text) } };
}

function fetchCall(input: JsonObject): LocalCall {
  const url = textIn(input, 'url');
  const { host = '', protocol } = URL.canParse(url) ? new URL(url) : {};
  const resource = canonicalHost(host, protocol === 'http:' ? 80 : 443);
  if (resource === undefined) throw new UnusableCall('its url has no valid host');
  return { actions: [{ action: 'egress', resource }], arguments: { url } };
}

function textIn(input: JsonObject, key: string): string {
  const value = input[key];
  if (typeof value === 'string' && value.isWellFormed()) return value;
  throw new UnusableCall(`tool_input.${key} must be text`);
}

function sorted(input: JsonObject): unknown[] {
  return Object.entries(input).sort(([one], [other]) => (one < other ? -1 : 1));
}
