/**
 * The entry point for analyzing a coding agent's tool call: `localCall` turns it into the actions
 * that policies decide, such as `shell:run` and `file:write`. The agent's adapter (`HOOK_PARTS`)
 * tells what kind of tool it is, such as a shell or a file read. A tool of no known kind becomes a
 * `tool:call`. The call's `arguments` are what an approver sees, and what an approval is bound to.
 */

import { basename } from 'node:path';
import type { JsonObject } from '#audit/format/canonical-json.js';
import { mcpToolId } from '#policy/names/aliases.js';
import { canonicalHost } from '#policy/request/egress.js';
import type { CodingAgent } from '../names.js';
import { settingsDirectory } from '../parts/files.js';
import type { Tool } from '../parts/hook.js';
import { HOOK_PARTS } from '../registry/hook.js';
import { shellCall } from '../shell/shell.js';
import { ActionList, type LocalCall, summaryOf, UnusableCall } from './actions.js';
import type { AccessFacts } from './facts.js';
import { type Access, Files, type Text, type Workspace } from './files.js';
import { mcpActions } from './mcp-tools.js';
import { isRooted } from './paths.js';
import { editOf } from './tool-edits.js';

/** The name of each agent's settings directory, in a home directory or a project. */
export const SETTINGS_DIRECTORIES: readonly string[] = Object.values(HOOK_PARTS).flatMap(
  ({ files }) => [
    basename(settingsDirectory(files, files.userFiles('/', {}).file)),
    ...(files.projectDirectory === undefined ? [] : [files.projectDirectory]),
  ],
);

/** The fields in which a file tool gets a file's whole new content. An edit has none of them. */
const CONTENT_KEYS = ['content', 'contents', 'file_text'];

/** Signs of a command that rewrites files without naming them. A false match only costs time. */
const REWRITES =
  /--(?:write|fix|autostash)\b|fmt\b|\b(?:format|fix|black|isort|rubocop|pre-commit|stash)\b/;

/**
 * Returns a tool's ID in policies. `mcp__ops__deploy` becomes `ops/deploy`. A built-in tool gets
 * its client's name: `codex/update_plan`.
 */
export function toolId(client: CodingAgent, tool: string): string {
  return mcpToolId(tool) ?? `${client}/${tool}`;
}

/**
 * Returns a call's actions and the arguments to report. Throws `UnusableCall` if the input is
 * malformed or beyond a limit.
 */
export function localCall(
  client: CodingAgent,
  tool: string,
  input: JsonObject,
  workspace: Workspace,
): LocalCall {
  // One agent can run another's hook, so a tool that its own adapter lacks is looked up in all.
  let known = HOOK_PARTS[client].toolOf(tool, input);
  for (const part of Object.values(HOOK_PARTS)) {
    if (!part.hasOwnTools) known ??= part.toolOf(tool, input);
  }
  if (known !== undefined) return builtInCall(known, input, workspace);
  const resource = toolId(client, tool);
  // A built-in tool's description is omitted: a repeated call may word it differently, and would no
  // longer match its approval.
  const { description: _, ...bound } = input;
  if (tool.startsWith('mcp__')) return mcpCall(resource, input, workspace);
  const reads = (HOOK_PARTS[client].publishedFiles?.(tool, input) ?? []).flatMap((path) =>
    accessOf('file:read', [path], workspace, { printed: true }),
  );
  return { actions: [{ action: 'tool:call', resource }, ...reads], arguments: bound };
}

/** Like `localCall`, for the MCP tool `resource`, which is `server/tool`. */
export function mcpCall(resource: string, input: JsonObject, workspace: Workspace): LocalCall {
  const own = { settingsDirectories: SETTINGS_DIRECTORIES, ...workspace };
  const actions = [{ action: 'tool:call', resource } as const, ...mcpActions(resource, input, own)];
  return { actions, arguments: input };
}

/** Like `localCall`, for a built-in tool of a known kind. */
export function builtInCall(tool: Tool, input: JsonObject, workspace: Workspace): LocalCall {
  const { key } = tool;
  switch (tool.kind) {
    case 'shell':
      if (REWRITES.test(textIn(input, key))) workspace.onRewrite?.(workspace.directory);
      return shellCall(
        textIn(input, key),
        {
          settingsDirectories: SETTINGS_DIRECTORIES,
          ...workspace,
        },
        tool.language,
      );
    case 'read':
      return fileCall('file:read', textIn(input, key), input, workspace);
    case 'write':
      return fileCall('file:write', textIn(input, key), input, workspace);
    case 'search':
      return searchCall(key, tool.facts, input, workspace);
    case 'patch':
      return patchCall(textIn(input, key), workspace);
    case 'fetch':
      return fetchCall(textIn(input, key));
  }
}

function fileCall(
  action: Access,
  path: string,
  input: JsonObject,
  workspace: Workspace,
): LocalCall {
  const facts = { printed: action === 'file:read' };
  const actions = accessOf(action, [path], workspace, facts, input);
  if (action === 'file:read') return { actions, arguments: { path } };
  const { content } = input;
  const change = typeof content === 'string' ? content : JSON.stringify(sorted(input));
  return { actions, arguments: { path, content: summaryOf(change) } };
}

/**
 * Returns the reads of a search. The pattern under `key` selects files, and can lead into another
 * directory.
 */
function searchCall(
  key: string,
  facts: Partial<AccessFacts>,
  input: JsonObject,
  workspace: Workspace,
): LocalCall {
  const path = input['path'] ? textIn(input, 'path') : '.';
  const listed = [input['paths'] ?? []].flat().map((paths) => textIn({ paths }, 'paths'));
  // The agent uses only one of the two fields, and it is not known which.
  const roots = listed.length === 0 || input['path'] ? [path, ...listed] : listed;
  const pattern = input[key] ? textIn(input, key) : '';
  const isWhole = isRooted(pattern) || pattern.startsWith('~');
  const matches = roots.map((root) =>
    isWhole ? pattern : `${root}/${pattern.startsWith('!') ? '' : pattern}`,
  );
  const actions = accessOf('file:read', [...roots, ...matches], workspace, facts);
  const searched = listed.length === 0 ? { path } : { paths: roots };
  return { actions, arguments: { ...searched, ...(pattern && { pattern }) } };
}

function accessOf(
  action: Access,
  paths: readonly string[],
  workspace: Workspace,
  facts: Partial<AccessFacts>,
  input: JsonObject = {},
): LocalCall['actions'] {
  const actions = new ActionList();
  const files = new Files(workspace, actions);
  for (const text of paths.map((value) => ({ value, computed: false }))) {
    if (action === 'file:write') addWrite(files, text, input);
    else files.add(action, text, facts);
  }
  const { all } = actions;
  // `Files` skips devices such as /dev/null, but every call needs at least one action.
  return all.length > 0 ? all : [{ action, resource: '/dev/null', inside: false, computed: false }];
}

/** Adds a file tool's write, whose `input` has either the whole new content or an edit. */
function addWrite(files: Files, file: Text, input: JsonObject): void {
  const content = CONTENT_KEYS.map((key) => input[key]).find((one) => typeof one === 'string');
  if (content === undefined) {
    files.add('file:write', file);
    files.changes.edit(file, editOf(input));
  } else {
    files.addReplacement(file, content);
    files.changes.replace(file, [{ text: content }]);
  }
}

function patchCall(text: string, workspace: Workspace): LocalCall {
  const actions = new ActionList();
  const paths = new Files(workspace, actions).addPatch(text);
  if (actions.all.length === 0) throw new UnusableCall('the patch names no file');
  return { actions: actions.all, arguments: { paths, content: summaryOf(text) } };
}

function fetchCall(url: string): LocalCall {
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
