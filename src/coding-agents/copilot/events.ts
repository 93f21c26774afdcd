/**
 * Reads a tool call from a hook event of Copilot CLI. It has two formats: its own, and a translated
 * one for the hooks that it finds in Claude Code's settings.
 */
import { isRecord, parseObject } from '#runtime/json.js';
import { UnusableCall } from '../hooks/actions.js';
import type { HookEvent } from '../parts/hook.js';

export interface Call {
  readonly tool: string;
  readonly input: unknown;
  readonly session: unknown;
  readonly atMs: number;
}

/** The events for which Halos has a hook. */
const HOOK_EVENTS: readonly unknown[] = ['PreToolUse', 'UserPromptSubmit'];
/** Maps the tool names of a translated event back to those of Copilot CLI. */
const OWN_NAMES = new Map([
  ['Bash', process.platform === 'win32' ? 'powershell' : 'bash'],
  ['Read', 'view'],
  ['Write', 'create'],
  ['Edit', 'edit'],
  ['Grep', 'grep'],
  ['Glob', 'glob'],
  ['WebFetch', 'web_fetch'],
  ['WebSearch', 'web_search'],
  ['AskUserQuestion', 'ask_user'],
  ['TodoWrite', 'update_todo'],
  ['Agent', 'task'],
]);

/**
 * Whether Copilot CLI has sent the event in Claude Code's format. Other programs that imitate that
 * format send a transcript or the call's ID.
 */
export function isTranslated(event: HookEvent): boolean {
  const isBare = !('transcript_path' in event || 'tool_use_id' in event);
  return isBare && HOOK_EVENTS.includes(event['hook_event_name']) && 'timestamp' in event;
}

export function callOf(event: HookEvent): Call {
  const { toolName, tool_name: name, timestamp } = event;
  if (typeof toolName === 'string') {
    const input = inputOf(event['toolArgs']);
    return { tool: toolName, input, session: event['sessionId'], atMs: Number(timestamp) };
  }
  if (!isTranslated(event) || typeof name !== 'string') {
    throw new UnusableCall('the event is not in a format of Copilot CLI');
  }
  const input = inputOf(event['tool_input']);
  const isPatch = name === 'Edit' && !(isRecord(input) && 'path' in input);
  const tool = isPatch ? 'apply_patch' : (OWN_NAMES.get(name) ?? name);
  return { tool, input, session: event['session_id'], atMs: Date.parse(String(timestamp)) };
}

/** Parses a tool's arguments, which earlier versions send as JSON text. A patch is plain text. */
function inputOf(sent: unknown): unknown {
  return typeof sent === 'string' ? (parseObject(sent) ?? sent) : sent;
}
