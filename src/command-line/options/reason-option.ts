/** The `--reason` option of commands whose reason is audited. */
import { UsageError } from '../program/exit-codes.js';
import type { GivenOptions } from './option-table.js';

export const REASON_OPTION = {
  name: 'reason',
  value: 'TEXT',
  help: 'Reason, recorded in the audit log (required)',
} as const;

export function reasonOf(given: GivenOptions<string>): string {
  const reason = given.text('reason');
  if (reason === undefined) throw new UsageError('--reason is required');
  return reason;
}
