/**
 * The `halod` commands that setup writes into a coding agent's settings: the one that prints a
 * gateway token, and the hooks for tool calls and prompts. `Target` describes the setup, and has a
 * `workload` in a CI job. A direct hook is one that the agent starts without a shell.
 */

import type { Target } from '../parts/setup.js';
import { commandLine } from './command-line.js';
import {
  DIRECT_HOOKS,
  directHookSetting,
  directWords,
  hookSetting,
  PROMPT_HOOKS,
  promptHookSetting,
} from './hook-settings.js';
import { type Setting, type Table, valueAt } from './table.js';

export const MODEL_AUDIENCE = 'halo:gateway';

/** Returns the command that prints a token for `audience`. */
export function tokenCommand(target: Target, audience: string, ...more: string[]): string[] {
  const { halod, agent, workload = ['--agent', agent] } = target;
  const hasJobHook = target.workload !== undefined && target.hookMode !== undefined;
  const guard = hasJobHook ? ['--guard-of', agent] : [];
  return halod('token', ...workload, '--audience', audience, ...guard, ...more);
}

/**
 * Returns the command of a job's tool hook. A job has no prompt hook, because no user reads its
 * notices.
 */
function jobHook({ halod, agent, workload = [], wait }: Target): string[] {
  return halod('hook', agent, ...workload, ...(wait === undefined ? [] : ['--wait', wait]));
}

/** Returns the settings for the tool hook and the prompt hook, as far as the target needs them. */
export function hookSettings(target: Target, file: string): Setting[] {
  const { halod, agent, mcp, hookMode, workload, serverUrl } = target;
  if (workload !== undefined) {
    return hookMode === undefined ? [] : [hookSetting(file, commandLine(jobHook(target), target))];
  }
  const servers = mcp.map(({ name }) => clientName(name)).join();
  const words = halod('hook', agent, ...(servers === '' ? [] : ['--gateway-mcp', servers]));
  const promptLine = commandLine(halod('prompt', agent), target, 'notice');
  const prompt = promptHookSetting(file, promptLine, target.isWindows);
  if (hookMode === undefined) return [prompt];
  // A client quotes this command whenever it blocks a call, so it must not contain a message.
  return [hookSetting(file, commandLine(words, target), serverUrl), prompt];
}

/** Like `hookSettings`, for a client that starts its hooks without a shell. */
export function directHookSettings(target: Target, file: string, ...options: string[]): Setting[] {
  const { halod, agent, hookMode, workload } = target;
  if (workload !== undefined) {
    return hookMode === undefined ? [] : [directHookSetting(file, DIRECT_HOOKS, jobHook(target))];
  }
  const prompt = directHookSetting(file, PROMPT_HOOKS, halod('prompt', agent));
  if (hookMode === undefined) return [prompt];
  return [directHookSetting(file, DIRECT_HOOKS, halod('hook', agent, ...options)), prompt];
}

/** Returns the direct hooks of an earlier setup. `isOwn` recognizes that setup's commands. */
export function directHooksIn(
  file: string,
  table: Table,
  isOwn: (value: unknown) => boolean,
): Setting[] {
  return [DIRECT_HOOKS, PROMPT_HOOKS].flatMap((path) =>
    [valueAt(table, path)]
      .flat()
      .filter((handler) => directWords(handler).length > 0 && isOwn(handler))
      .map((value) => ({ file, path, value, isItem: true })),
  );
}

/** Returns an MCP server's name in the settings. Neither Claude Code nor Codex accepts a dot. */
export function clientName(name: string): string {
  return name.replaceAll('.', '-');
}
