/** Blocks a tool call that the hook could not decide. */

import type { Reason } from '#actors/decisions/hooks/responses.js';
import type { CodingAgent } from '#coding-agents/names.js';
import { HOOK_PARTS } from '#coding-agents/registry/hook.js';
import type { Console } from '#command-line/program/console.js';

export const EXIT_BLOCKED = 2;

/**
 * Prints the reason, and returns the exit code. PowerShell turns exit code 2 into 1, after which a
 * client may run the tool, so on Windows the failure is printed as a denial.
 */
export function block(
  client: CodingAgent,
  { text, forUser }: Reason,
  console: Console,
  platform: NodeJS.Platform,
): number {
  const { decisionOutput, hidesErrors } = HOOK_PARTS[client];
  if (platform === 'win32' || hidesErrors) console.out(decisionOutput('deny', text, forUser));
  if (platform === 'win32' && !hidesErrors) return 0;
  console.err(`${text}\n`);
  return EXIT_BLOCKED;
}
