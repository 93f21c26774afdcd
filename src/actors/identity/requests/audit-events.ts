import type { AuditEventTable } from '../../../writes/audit-event-kinds.js';

const WHAT = {
  request: 'request ID',
  user: 'user who needs access',
  kind: '`role`, or another kind',
  item: 'requested item',
} as const;

export const requestAuditEvents = {
  'access-request.made': {
    when: 'Temporary access was requested.',
    by: ['user', 'device', 'admin'],
    data: { ...WHAT, seconds: 'duration, counted from approval', reason: 'stated reason' },
  },
  'access-request.approved': {
    when: 'An access request was approved.',
    by: ['user', 'admin'],
    data: { ...WHAT, endsAt: 'expiration time', reason: 'stated reason' },
  },
  'access-request.denied': {
    when: 'An access request was denied.',
    by: ['user', 'admin'],
    data: { ...WHAT, reason: 'stated reason' },
  },
  'access-request.ended': {
    when: 'Temporary access was revoked, expired, or ended by deprovisioning the user.',
    by: ['user', 'device', 'admin', 'server'],
    data: { ...WHAT, reason: 'stated reason' },
  },
} as const satisfies AuditEventTable;

declare module '../../../writes/audit-event-kinds.js' {
  interface AuditEventKinds extends Readonly<typeof requestAuditEvents> {}
}
