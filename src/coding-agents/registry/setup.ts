/** What `halod setup` knows about each coding agent. */
import { setup as claudeCode } from '../claude-code/setup.js';
import { setup as codex } from '../codex/setup.js';
import { setup as copilot } from '../copilot/setup.js';
import type { PerAgent } from '../names.js';
import { setup as opencode } from '../opencode/setup.js';
import type { SetupPart } from '../parts/setup.js';

export const SETUP_PARTS: PerAgent<SetupPart> = {
  'claude-code': claudeCode,
  codex,
  copilot,
  opencode,
};
