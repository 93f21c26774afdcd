/** The events that the plugin for OpenCode sends, and OpenCode's tools. */
import { isRecord } from '#runtime/json.js';
import { UnusableCall } from '../hooks/actions.js';
import { mcpNames } from '../hooks/mcp-names.js';
import { FLAT_OUTPUT } from '../hooks/output.js';
import type { HookPart, Tool } from '../parts/hook.js';
import { FILES } from './files.js';
import { mentionedFiles } from './mentions.js';
import { product } from './product.js';

const READ: Tool = { kind: 'read', key: 'filePath' };
const WRITE: Tool = { kind: 'write', key: 'filePath' };
const PATCH: Tool = { kind: 'patch', key: 'patchText' };
const NAMES: Tool = { kind: 'search', key: 'pattern', facts: { namesOnly: true } };
const TOOLS = new Map<string, Tool>([
  // It has this name in every shell.
  ['bash', { kind: 'shell', key: 'command', language: 'either' }],
  ['read', READ],
  ['lsp', READ],
  ['write', WRITE],
  ['edit', WRITE],
  ['multiedit', WRITE],
  ['apply_patch', PATCH],
  ['patch', PATCH],
  ['grep', { kind: 'search', key: 'include', facts: { printed: true } }],
  ['glob', NAMES],
  ['list', NAMES],
  ['webfetch', { kind: 'fetch', key: 'url' }],
]);

export const hook: HookPart = {
  files: FILES,
  toolEventOf({ tool, args, sessionID, directory, worktree = directory, servers }, { home }) {
    if (typeof tool !== 'string' || !Array.isArray(servers)) {
      throw new UnusableCall('the event is not from the plugin for OpenCode');
    }
    // An MCP tool is `SERVER_TOOL`. Built-in tools have underscores too, so a server must fit.
    const fitting = servers
      .map(String)
      .filter((server) => tool.startsWith(`${hook.serverSpelling(server)}_`));
    const names = TOOLS.has(tool) || fitting.length === 0 ? [] : mcpNames(tool, '_', fitting);
    const [name = tool, ...otherNames] = names;
    const prompt = tool === 'task' && isRecord(args) ? String(args['prompt']) : '';
    return {
      fields: { tool_name: name, tool_input: args, session_id: sessionID, cwd: directory },
      start: undefined,
      canConfirm: product.canConfirm,
      mayUseGateway: false,
      otherNames,
      attachments: mentionedFiles(prompt, String(worktree), home),
    };
  },
  hasOwnTools: true,
  toolOf: (name) => TOOLS.get(name),
  serverSpelling: (name) => name.replace(/[^\w-]/g, '_'),
  ...FLAT_OUTPUT,
  showsNotices: ({ isInteractive }) => isInteractive === true,
};
