/** What `halod status` knows about each coding agent. */
import { diagnosis as claudeCode } from '../claude-code/diagnosis.js';
import { diagnosis as codex } from '../codex/diagnosis.js';
import { diagnosis as copilot } from '../copilot/diagnosis.js';
import type { PerAgent } from '../names.js';
import { diagnosis as opencode } from '../opencode/diagnosis.js';
import type { DiagnosisPart } from '../parts/diagnosis.js';

export const DIAGNOSIS_PARTS: PerAgent<DiagnosisPart> = {
  'claude-code': claudeCode,
  codex,
  copilot,
  opencode,
};
