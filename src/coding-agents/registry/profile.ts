/** What a profile can set for each coding agent. The server and `halod` both load this. */
import { profile as claudeCode } from '../claude-code/profile.js';
import { profile as codex } from '../codex/profile.js';

import type { PerProfileAgent } from '../names.js';
import type { ProfilePart } from '../parts/profile.js';

export const PROFILE_PARTS: PerProfileAgent<ProfilePart> = {
  'claude-code': claudeCode,
  codex,
};
