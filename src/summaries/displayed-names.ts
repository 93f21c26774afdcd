/**
 * Labels that `halo` and the console display for a call, and the stored names that they stand for.
 * Kills, lifts and filters accept a label, because an operator in a hurry copies what is on screen.
 */
import { isCodingAgent } from '#coding-agents/names.js';
import { mcpServerId, mcpToolId } from '#policy/names/aliases.js';
import { canonicalHostPattern, hostPatternIn } from '#policy/request/resource-groups.js';

const TOOL_LABEL = /^([\w.-]+): (.+)$/s;
const CALLER_LABEL = /^(?:[a-z-]+ as )?(\S+)(?: for (.+))?$/s;

/**
 * Returns a label such as `Bash: git, npm`. `names` are a hook call's programs, hosts and targets.
 */
export function toolLabel(tool: string, names: readonly string[]): string {
  return names.length === 0 ? tool : `${tool}: ${names.join(', ')}`;
}

/** Returns a label such as `cursor as claude-code for ann`. */
export function callerLabel(sender?: string, agent?: string, user?: string): string {
  return [[sender, agent].filter(Boolean).join(' as '), user].filter(Boolean).join(' for ');
}

/** The programs, hosts and targets in a tool's label. Empty for any other text. */
export function namesInLabel(text: string): string[] {
  return TOOL_LABEL.exec(text)?.[2]?.split(', ') ?? [];
}

/**
 * Converts a label to the spelling that gateways and the server compare. `kind` is that of a kill.
 */
export function storedName(kind: string, text: string): string {
  switch (kind) {
    case 'tool': {
      const tool = TOOL_LABEL.exec(text)?.[1] ?? text;
      return mcpToolId(tool) ?? tool;
    }
    case 'mcp-server':
      return mcpServerId(text) ?? text;
    case 'program':
      return onlyNameIn(text);
    case 'host':
      return canonicalHostPattern(onlyNameIn(text)) ?? hostOfUrl(text) ?? text;
    case 'agent':
    case 'user':
      return callerIn(text)?.[kind] ?? text;
    default:
      return text;
  }
}

function onlyNameIn(text: string): string {
  const [name = text, ...others] = namesInLabel(text);
  return others.length === 0 ? name : text;
}

/**
 * Returns the host of an HTTP URL only. A network such as `10.0.0.0/8` must not turn into its first
 * address.
 */
function hostOfUrl(text: string): string | undefined {
  return /^https?:\/\//i.test(text) ? hostPatternIn(text) : undefined;
}

/**
 * Parses a caller's label, but only with a coding agent, because a gateway's own agent can be
 * called `help for sales`.
 */
function callerIn(text: string): Record<'agent' | 'user', string | undefined> | undefined {
  const [, agent, user] = CALLER_LABEL.exec(text) ?? [];
  return isCodingAgent(agent) ? { agent, user } : undefined;
}
