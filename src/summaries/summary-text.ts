/** A call's summary as one line of a command's output. */

import type { Received } from '#command-line/api/read-response.js';
import { checkoutText, checkoutWarning, runText } from './run-text.js';
import type { callSummary } from './schemas.js';

export function summaryText(summary: Received<typeof callSummary>): string {
  const { action, resource, command, programs, omitted, targets = [], allowedBy = [] } = summary;
  const called = [action, resource, summary.arguments].filter(Boolean).join(' ');
  const parts = [
    command ?? (programs ? `programs: ${programs.join(', ')}` : called),
    omitted && 'too large to record',
    ...targets,
    summary.run && runText(summary.run),
    checkoutText(summary),
    checkoutWarning(summary),
    ...summary.rules.map(({ id, message }) => (message ? `${id}: ${message}` : id)),
    ...allowedBy.map(({ kind, id, by }) => (by ? `${kind} by ${by}` : `${kind} ${id}`)),
  ];
  return parts.filter(Boolean).join(' · ');
}
