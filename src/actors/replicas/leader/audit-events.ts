import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

export const leaderAuditEvents = {
  'leader.step-down-asked': {
    when: 'A lease holder was asked to step down.',
    by: ['admin', 'user'],
    data: { lease: 'lease name', holder: 'lease holder', term: 'fencing token of the term to end' },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof leaderAuditEvents> {}
}
