/**
 * Declares the audit event for a change in the configuration of the policy, a gateway or a server.
 */

import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';

export const configAuditEvents = {
  'config.changed': {
    when: 'The policy, a gateway or a server has other settings than were last recorded.',
    by: ['server', 'gateway'],
    data: {
      source: '`policy`, `gateway` or `server`',
      name: 'the gateway’s name, or the host of the replica that noticed the change',
      summary: 'one sentence',
      changes: 'up to 200 changes: `setting`, `before` and `after`, which are null where absent',
      omitted: 'number of further changes',
      digest: 'policy digest, or null',
      commit: 'the Git commit that has exactly this policy or these gateway files, or null',
    },
    sentence: '{summary}',
    restore: { harmless: 'The next start records how the files differ from the restored state.' },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof configAuditEvents> {}
}
