/** Checks the tools and MCP servers in a rule against the IDs that hooks and gateways report. */
import { entityKey } from '#policy/entity-uid.js';
import { mcpServerId, mcpToolId, toolSplits } from '#policy/names/aliases.js';
import { builtInActionOf } from '../hooks/built-in-tools.js';
import { advice } from './conditions.js';

/**
 * Returns a warning if no call has this tool ID. Without `hasHooks`, a gateway of the company's own
 * may name tools in any way.
 */
export function toolWarning(id: string, hasHooks: boolean): string | undefined {
  const tool = entityKey({ type: 'Tool', id });
  const server = mcpServerId(id) ?? /^([^/*]+)\/\*?$/.exec(id)?.[1];
  if (server !== undefined) return `${tool} names no single tool: ${serverAdvice(server)}`;
  if (!hasHooks && !id.startsWith('mcp__')) return undefined;
  // Claude Code's own rules have the form `Bash(npm publish:*)`.
  const action = builtInActionOf(id.replace(/\(.*\)$/s, ''));
  if (action !== undefined) {
    return `${tool} is not decided as a tool: write a rule for \`action == Action::"${action}"\``;
  }
  const stored = mcpToolId(id.slice(id.indexOf('/') + 1)) ?? id;
  // A restriction also covers the spelling `SERVER__TOOL`.
  const isSound = stored === id && (toolSplits(id).length > 0 || id.includes('__'));
  if (isSound || id.includes('*')) return undefined;
  const named = (name: string): string =>
    advice(`resource == ${entityKey({ type: 'Tool', id: name })}`);
  const never = `${tool} matches no call, because a tool’s ID is SERVER/TOOL`;
  if (stored !== id) return `${never}: ${named(stored)}`;
  if (/^[\w-]+[.:][\w-]+$/.test(id)) return `${never}: ${named(id.replace(/[.:]/, '/'))}`;
  const builtIn = named(`claude-code/${id}`);
  const others = `for an agent’s own tool ${builtIn}, or for a whole server ${serverAdvice(id)}`;
  const own = 'If a caller of your own sends this ID, declare it under resources in halos.yaml';
  return `${never}: ${named(`SERVER/${id}`)}, ${others}. ${own}`;
}

export function serverWarning(id: string): string | undefined {
  const server = mcpServerId(id);
  if (server === undefined) return undefined;
  const key = entityKey({ type: 'Mcp_Server', id });
  return `${key} matches no server, whose ID has no prefix: ${serverAdvice(server)}`;
}

function serverAdvice(id: string): string {
  return advice(`resource in ${entityKey({ type: 'Mcp_Server', id })}`);
}
