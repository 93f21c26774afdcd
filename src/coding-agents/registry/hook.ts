/** What `halod hook` and `halod prompt` know about each coding agent. */
import { hook as claudeCode } from '../claude-code/hook.js';
import { hook as codex } from '../codex/hook.js';
import { hook as copilot } from '../copilot/hook.js';
import type { CodingAgent, PerAgent } from '../names.js';
import { hook as opencode } from '../opencode/hook.js';
import type { HookEvent, HookPart } from '../parts/hook.js';

export const HOOK_PARTS: PerAgent<HookPart> = {
  'claude-code': claudeCode,
  codex,
  copilot,
  opencode,
};

/** Whether another agent has sent the event to this client's hook, whose messages it ignores. */
export function isFromGuest(
  client: CodingAgent,
  event: HookEvent,
  environment: NodeJS.ProcessEnv,
): boolean {
  return Object.entries(HOOK_PARTS).some(
    ([agent, part]) => agent !== client && part.isGuestEvent?.(event, environment),
  );
}
