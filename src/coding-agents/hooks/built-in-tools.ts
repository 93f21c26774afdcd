/**
 * Tells which action decides a coding agent's built-in tool. Policy validation uses this to warn
 * about a rule such as `Tool::"Bash"`, which no call matches.
 */
import { isCodingAgent } from '../names.js';
import type { Tool } from '../parts/hook.js';
import { HOOK_PARTS } from '../registry/hook.js';
import type { LocalAction } from './actions.js';

const ACTIONS: Readonly<Record<Tool['kind'], LocalAction['action']>> = {
  shell: 'shell:run',
  read: 'file:read',
  search: 'file:read',
  write: 'file:write',
  patch: 'file:write',
  fetch: 'egress',
};

/**
 * Returns the action for an ID such as `Bash` or `claude-code/Bash`. Undefined for a tool that is
 * decided as `tool:call`.
 */
export function builtInActionOf(id: string): LocalAction['action'] | undefined {
  const [first = '', name] = id.split('/', 2);
  if (name !== undefined && !isCodingAgent(first)) return undefined;
  const tools = Object.values(HOOK_PARTS).flatMap((part) => part.toolOf(name ?? first, {}) ?? []);
  return tools[0] && ACTIONS[tools[0].kind];
}
