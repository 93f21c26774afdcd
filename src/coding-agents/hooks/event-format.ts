/** Recognizes the events that other programs send to the hook of Claude Code or Codex. */
import type { HookEvent } from '../parts/hook.js';
import { UnusableCall } from './actions.js';

/** Gemini CLI, VS Code and Copilot CLI all add a time, and none has a permission mode or a turn. */
export function isImitation(event: HookEvent): boolean {
  return 'timestamp' in event && !('permission_mode' in event) && !('turn_id' in event);
}

/**
 * An imitation has the same fields but other tools. Its shell would pass for a tool that policies
 * know only by name, and no rule about commands or files would apply.
 */
export function requireKnownFormat(event: HookEvent): void {
  const { hook_event_name: name = 'PreToolUse' } = event;
  if (name !== 'PreToolUse' || isImitation(event)) {
    throw new UnusableCall('the event is in the format of a program that Halos does not support');
  }
}
