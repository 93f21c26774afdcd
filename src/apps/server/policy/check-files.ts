import { REQUEST_SPELLING } from '#coding-agents/literals/request-spelling.js';
import { type CheckedPolicy, checkPolicy } from '#policy/validation/check-policy.js';
import type { PolicyFile } from '#policy/validation/issue.js';
import { SETTINGS_FILES } from '../modules.js';
import { readHookPolicies } from './starter-policy.js';

/** The whole validation of a policy directory, which the server and `halo` share. */
export function checkFiles(files: readonly PolicyFile[]): CheckedPolicy {
  // The starter rules' literals would take half of the time, and a test checks them instead.
  const skipsContextWarnings = ({ text }: PolicyFile): boolean => starterTexts().has(text);
  return checkPolicy(files, SETTINGS_FILES, { ...REQUEST_SPELLING, skipsContextWarnings });
}

let shipped: ReadonlySet<string> | undefined;

function starterTexts(): ReadonlySet<string> {
  try {
    shipped ??= new Set(Object.values(readHookPolicies()));
    return shipped;
  } catch {
    // The installation is being replaced, so every file is checked in full.
    return new Set();
  }
}
