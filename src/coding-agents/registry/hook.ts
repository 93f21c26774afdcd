/** What `halod hook` and `halod prompt` know about each coding agent. */
import { hook as claudeCode } from '../claude-code/hook.js';
import { hook as codex } from '../codex/hook.js';
import { hook as copilot } from '../copilot/hook.js';
import type { PerAgent } from '../names.js';
import { hook as opencode } from '../opencode/hook.js';
import type { HookPart } from '../parts/hook.js';

export const HOOK_PARTS: PerAgent<HookPart> = {
  'claude-code': claudeCode,
  codex,
  copilot,
  opencode,
};
