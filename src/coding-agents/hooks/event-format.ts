/**
 * Rejects the events that other programs send to the hook of Claude Code or Codex. Such an
 * imitation has the same fields but other tools. Its shell would pass for a tool that policies know
 * only by name, and no rule about commands or files would apply.
 */
import type { HookEvent } from '../parts/hook.js';
import { UnusableCall } from './actions.js';

/**
 * Whether the event comes from Gemini CLI, VS Code or Copilot CLI. They all add a time, and none
 * has a permission mode or a turn.
 */
export function isImitation(event: HookEvent): boolean {
  return 'timestamp' in event && !('permission_mode' in event) && !('turn_id' in event);
}

/** Throws `UnusableCall` for an imitation, and for any event other than `PreToolUse`. */
export function requireKnownFormat(event: HookEvent): void {
  const { hook_event_name: name = 'PreToolUse' } = event;
  if (name !== 'PreToolUse' || isImitation(event)) {
    throw new UnusableCall('the event is in the format of a program that Halos does not support');
  }
}
