/**
 * Detects that `halod status` runs inside a coding agent's sandbox, so that it skips the checks
 * that cannot work there. A sandbox has another network and other variables than the agent, and no
 * second sandbox starts in it, so a failure there proves nothing.
 */
import { accessSync, constants } from 'node:fs';
import { type Finding, note } from '#coding-agents/finding.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import type { DeviceContext } from '../setup/installations.js';

/** Linux reports a read-only mount, and macOS a denial by its sandbox. */
const SANDBOX_ERRORS: readonly unknown[] = ['EROFS', 'EPERM'];

export function isConfined({ state, environment, host }: DeviceContext): boolean {
  const parts = Object.values(DIAGNOSIS_PARTS);
  if (parts.some(({ sandbox }) => sandbox?.isInside?.(environment, host))) return true;
  try {
    accessSync(state.path, constants.W_OK);
    return false;
  } catch (error) {
    return SANDBOX_ERRORS.includes((error as NodeJS.ErrnoException).code);
  }
}

export function confinementNote(hasReachedServer: boolean): Finding {
  const server = hasReachedServer ? '' : 'the server, ';
  return note(
    `This command runs in a sandbox or cannot write its state, so it cannot check ${server}the ` +
      'gateway, the clients’ commands, variables and usage reports, a newer profile, or whether ' +
      'sandboxes start. It reports nothing.',
    'For a full check, run `halod status` in a terminal, outside any coding agent.',
  );
}
