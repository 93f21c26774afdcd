import type { AuditEventTable } from '#storage/writes/audit-event-kinds.js';

export const leaderAuditEvents = {
  'leader.step-down-asked': {
    when: 'A lease holder was asked to step down.',
    by: ['admin', 'user'],
    data: { lease: 'lease name', holder: 'lease holder', term: 'fencing token of the term to end' },
    sentence: '{by} asked the holder of lease {lease} to step down',
    restore: { harmless: 'It applied to one term, which has ended.' },
  },
} as const satisfies AuditEventTable;

declare module '#storage/writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof leaderAuditEvents> {}
}
