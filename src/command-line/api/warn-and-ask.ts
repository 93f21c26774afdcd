import type { Output } from '../program/command.js';
import { printable } from '../program/console.js';
import { ApiError } from './api.js';

/**
 * Warns of a likely mistake before a change is sent. At a terminal it also asks, and rejects unless
 * the user agrees. A script continues.
 */
export async function warnAndAsk(
  { err, confirm }: Pick<Output, 'err' | 'confirm'>,
  warning: string,
): Promise<void> {
  err(`halo: warning: ${printable(warning)}\n`);
  if (confirm !== undefined && !(await confirm('Continue?')))
    throw new ApiError('nothing was changed');
}
