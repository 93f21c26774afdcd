import { REQUEST_SPELLING } from '#coding-agents/literals/request-spelling.js';
import { type CheckedPolicy, checkPolicy } from '#policy/validation/check-policy.js';
import type { PolicyFile } from '#policy/validation/issue.js';
import { SETTINGS_FILES } from '../modules.js';

/** The whole validation of a policy directory, which the server and `halo` share. */
export function checkFiles(files: readonly PolicyFile[]): CheckedPolicy {
  return checkPolicy(files, SETTINGS_FILES, REQUEST_SPELLING);
}
